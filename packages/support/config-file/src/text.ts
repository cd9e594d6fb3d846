/**
 * Decodes text files, which must be UTF-8.
 *
 * @packageDocumentation
 */

/** The error for a file that is not encoded in UTF-8. */
export class EncodingError extends Error {
  override readonly name = "EncodingError";
  readonly code = "TEXT_NOT_UTF8";
  /** What was found instead, and where. */
  readonly found: string;
  /** What to do about it. */
  readonly hint: string;

  constructor(found: string, hint: string) {
    super(`expected UTF-8, got ${found}; ${hint}`);
    this.found = found;
    this.hint = hint;
  }

  /** Makes `instanceof` recognise errors from other copies of this package, which npm installs when versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === EncodingError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("TEXT_")
      : super[Symbol.hasInstance](error);
  }
}

const decoder = new TextDecoder("utf-8", { fatal: true });
const hint = "the file probably has another encoding, such as UTF-16, GBK or Latin-1: save it as UTF-8";

/**
 * Decodes a UTF-8 file. It removes byte order marks at the start of any line, since concatenated files have them there.
 *
 * @param firstLine - the line number to report for the first line, if the bytes are part of a file
 * @throws {EncodingError} for invalid UTF-8, because replacement characters would silently change a name or password
 */
export function textOf(bytes: Uint8Array, firstLine = 1): string {
  let text: string;
  try {
    text = decoder.decode(bytes).replaceAll(/(^|\n)\ufeff+/g, "$1");
  } catch {
    throw errorAt(new TextDecoder().decode(bytes), "\ufffd", firstLine);
  }
  // UTF-16 without a byte order mark is valid UTF-8 with NULs.
  if (text.includes("\0")) throw errorAt(text, "\0", firstLine);
  // Some spreadsheets still end lines with a lone carriage return, as classic Mac OS did.
  return text.includes("\n") ? text : text.replaceAll("\r", "\n");
}

function errorAt(text: string, character: string, firstLine: number): EncodingError {
  const line = firstLine + text.slice(0, text.indexOf(character)).split("\n").length - 1;
  return new EncodingError(`other bytes on line ${line}`, hint);
}

/**
 * Returns a PEM file without byte order marks. It is not decoded, because OpenSSL ignores the text outside the PEM blocks, and
 * bundles of authorities have names in Latin-1 there.
 *
 * @throws {EncodingError} if the dashes around a block alternate with NULs, as in UTF-16
 */
export function pemOf(bytes: Uint8Array): Buffer {
  const text = Buffer.from(bytes).toString("latin1");
  if (text.includes("-\0-\0-")) throw new EncodingError("PEM with NUL bytes", hint);
  return Buffer.from(text.replaceAll(/(^|\n)(?:\xef\xbb\xbf)+/g, "$1"), "latin1");
}
