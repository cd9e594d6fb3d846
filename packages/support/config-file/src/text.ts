/**
 * Decodes text files, and explains common encoding mistakes.
 *
 * @packageDocumentation
 */
import { isUtf8 } from "node:buffer";
import { TextDecoder } from "node:util";

/** The error for a file that is not encoded in UTF-8. */
export class EncodingError extends Error {
  override readonly name = "EncodingError";
  readonly code = "TEXT_NOT_UTF8";
  /** The encoding that was found, such as `UTF-16`. */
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

const decoder = new TextDecoder("utf-8");

/**
 * Decodes a UTF-8 file. It removes byte order marks at the start of any line, since concatenated files have them there.
 * O(bytes).
 *
 * @param firstLine - the line number to report for the first line, if the bytes are part of a file
 * @throws {EncodingError} for invalid UTF-8, because replacement characters would silently change a name or password
 */
export function textOf(bytes: Uint8Array, firstLine = 1): string {
  assertNotUtf16(bytes);
  if (isUtf8(bytes)) {
    const text = decoder.decode(bytes).replaceAll(/(^|\n)\ufeff+/g, "$1");
    // Some spreadsheets still end lines with a lone carriage return, as classic Mac OS did.
    return text.includes("\n") ? text : text.replaceAll("\r", "\n");
  }
  const line = firstLine + badLineIndex(bytes);
  throw new EncodingError(`Latin-1 or another encoding on line ${line}`, "save the file as UTF-8");
}

/**
 * Returns a PEM file without byte order marks. Text outside the PEM blocks is ignored, and may be in any ASCII-compatible
 * encoding.
 *
 * @throws {EncodingError} for UTF-16
 */
export function pemOf(bytes: Uint8Array): Buffer {
  assertNotUtf16(bytes);
  const text = Buffer.from(bytes).toString("latin1");
  return Buffer.from(text.replaceAll(/(^|\n)(?:\xef\xbb\xbf)+/g, "$1"), "latin1");
}

/** Detects UTF-16 by its byte order mark, or by a zero byte in its first character. UTF-8 text has neither. */
function assertNotUtf16([first, second]: Uint8Array): void {
  const hasMark = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  if (!hasMark && first !== 0 && second !== 0) return;
  const hint = "save the file as UTF-8, in PowerShell by `| Out-File -Encoding utf8` instead of `>`";
  throw new EncodingError("UTF-16", hint);
}

/**
 * Returns the index of the first line that is not UTF-8. Splitting at line feeds is safe, since no character contains that
 * byte.
 */
function badLineIndex(bytes: Uint8Array): number {
  let start = 0;
  for (let index = 0; ; index++) {
    const end = bytes.indexOf(0x0a, start);
    if (end < 0 || !isUtf8(bytes.subarray(start, end))) return index;
    start = end + 1;
  }
}

/** Hard-to-see mistakes that often make YAML invalid. */
const oddities: readonly (readonly [pattern: RegExp, name: string])[] = [
  [/^[ -]*\t/m, "a tab before the text: indent it with spaces"],
  [/^[^#"'\n]*\u00a0/m, "a no-break space, U+00A0: type a usual one"],
  [/^```/m, "``` of Markdown: leave that line out"],
];

/** Looks for a hard-to-see mistake in invalid YAML, such as a tab. Returns undefined if it finds none. */
export function oddityOf(text: string): { readonly line: number; readonly value: string } | undefined {
  for (const [pattern, value] of oddities) {
    const found = pattern.exec(text);
    if (found !== null) return { line: text.slice(0, found.index).split("\n").length, value };
  }
  return undefined;
}
