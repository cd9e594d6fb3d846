/**
 * The text of files that people and other programs write.
 *
 * @packageDocumentation
 */
import { isUtf8 } from "node:buffer";
import { TextDecoder } from "node:util";

/** A file has text in another encoding than UTF-8. */
export class EncodingError extends Error {
  override readonly name = "EncodingError";
  readonly code = "TEXT_NOT_UTF8";
  /** What it is instead: `UTF-16`. */
  readonly found: string;
  /** What to do about it. */
  readonly hint: string;

  constructor(found: string, hint: string) {
    super(`expected UTF-8, got ${found}; ${hint}`);
    this.found = found;
    this.hint = hint;
  }

  /** An error of another copy of this package is known by its code: npm installs two where versions differ. */
  static override [Symbol.hasInstance](error: unknown): boolean {
    return this === EncodingError
      ? error instanceof Error && "code" in error && String(error.code).startsWith("TEXT_")
      : super[Symbol.hasInstance](error);
  }
}

const decoder = new TextDecoder("utf-8");

/**
 * The text of a file. Byte order marks are no part of it: one may stand at the beginning, and at that of a later line
 * where files were put together. O(bytes).
 *
 * @param firstLine - the number of its first line, for a piece of a file
 * @throws {EncodingError} for bytes that are not UTF-8: with characters replaced it would be another name or password
 */
export function textOf(bytes: Uint8Array, firstLine = 1): string {
  assertNotUtf16(bytes);
  if (isUtf8(bytes)) {
    const text = decoder.decode(bytes).replaceAll(/(^|\n)\ufeff+/g, "$1");
    // Lines may end as on old Macs, which spreadsheets still write.
    return text.includes("\n") ? text : text.replaceAll("\r", "\n");
  }
  const line = firstLine + badLineIndex(bytes);
  throw new EncodingError(`Latin-1 or another encoding on line ${line}`, "save the file as UTF-8");
}

/**
 * The content of a file of certificates or keys in PEM, without byte order marks. What stands outside of its blocks is
 * not read, and may be in any encoding that has ASCII in it.
 *
 * @throws {EncodingError} for UTF-16
 */
export function pemOf(bytes: Uint8Array): Buffer {
  assertNotUtf16(bytes);
  const text = Buffer.from(bytes).toString("latin1");
  return Buffer.from(text.replaceAll(/(^|\n)(?:\xef\xbb\xbf)+/g, "$1"), "latin1");
}

/** UTF-16 begins with a byte order mark, or with a character one of whose two bytes is 0; no text in UTF-8 does. */
function assertNotUtf16([first, second]: Uint8Array): void {
  const hasMark = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  if (!hasMark && first !== 0 && second !== 0) return;
  const hint = "save the file as UTF-8, in PowerShell by `| Out-File -Encoding utf8` instead of `>`";
  throw new EncodingError("UTF-16", hint);
}

/** How many lines stand before the first that is not UTF-8. No character goes over the end of a line. */
function badLineIndex(bytes: Uint8Array): number {
  let start = 0;
  for (let index = 0; ; index++) {
    const end = bytes.indexOf(0x0a, start);
    if (end < 0 || !isUtf8(bytes.subarray(start, end))) return index;
    start = end + 1;
  }
}

/** What often keeps a text from being YAML, though it looks as if it were. */
const oddities: readonly (readonly [pattern: RegExp, name: string])[] = [
  [/^[ -]*\t/m, "a tab before the text: indent it with spaces"],
  [/^[^#"'\n]*\u00a0/m, "a no-break space, U+00A0: type a usual one"],
  [/^```/m, "``` of Markdown: leave that line out"],
];

/** Finds in a text that is no YAML what people do not see in it; undefined when there is nothing of the kind. */
export function oddityOf(text: string): { readonly line: number; readonly value: string } | undefined {
  for (const [pattern, value] of oddities) {
    const found = pattern.exec(text);
    if (found !== null) return { line: text.slice(0, found.index).split("\n").length, value };
  }
  return undefined;
}
