import type { TextLine } from "@mon/prometheus";
import { MalformedInput } from "@mon/prometheus/formats";

/** A row that has at least one non-empty cell. */
export interface CsvRecord {
  /** The line on which it begins. */
  readonly line: number;
  /** The cells, unquoted. White space outside quotes is trimmed. */
  readonly cells: readonly string[];
}

const recordLengthMax = 16 * 1_048_576;

/** Joins lines into the records of RFC 4180, in which a quoted cell may have line breaks. Empty rows are left out. */
export class RecordParser {
  readonly #delimiter: string;
  /** The record whose last cell has an open quote. */
  #open: { readonly line: number; readonly cells: string[]; length: number } | undefined;

  constructor(delimiter: string) {
    this.#delimiter = delimiter;
  }

  /** @returns the record that the line ends, if any. @throws {MalformedInput} if a quote stays open for too long */
  read({ number, text }: TextLine): CsvRecord | undefined {
    const open = this.#open;
    // The quotes in a comment need not match.
    if (open === undefined && /^#\s/.test(text)) return undefined;
    const record = open ?? { line: number, cells: [], length: 0 };
    record.length += text.length + 1;
    if (record.length > recordLengthMax) this.end();
    this.#open = this.#split(text, record.cells, open !== undefined) ? undefined : record;
    return this.#open === undefined && record.cells.some((cell) => cell !== "") ? record : undefined;
  }

  /** @throws {MalformedInput} if a quote is open */
  end(): void {
    if (this.#open !== undefined)
      throw new MalformedInput(`line ${this.#open.line}: a quote is never closed`);
  }

  /** Appends the cells of a line. @param isQuoted - whether it continues the last cell. @returns whether it ends the record */
  #split(text: string, cells: string[], isQuoted: boolean): boolean {
    let quotedPart = isQuoted ? `${cells.pop()}\n` : undefined;
    for (let at = 0; at <= text.length; quotedPart = undefined) {
      while (quotedPart === undefined && text[at] === " ") at++;
      if (quotedPart === undefined && text[at] === '"') [quotedPart, at] = ["", at + 1];
      while (quotedPart !== undefined) {
        const quote = text.indexOf('"', at);
        quotedPart += text.slice(at, quote < 0 ? undefined : quote);
        if (quote < 0) {
          cells.push(quotedPart);
          return false;
        }
        at = quote + 1;
        if (text[at] !== '"') break;
        quotedPart += text[at++];
      }
      const found = text.indexOf(this.#delimiter, at);
      const end = found < 0 ? text.length : found;
      cells.push((quotedPart ?? "") + text.slice(at, end).trim());
      at = end + 1;
    }
    return true;
  }
}
