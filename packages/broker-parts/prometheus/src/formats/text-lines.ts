import { isUtf8 } from "node:buffer";
import { isInvalidDocument } from "@mon/base/internal";
import { LineSplitter } from "./line-splitter.ts";
import { MalformedInput } from "./series-samples.ts";

/** A line without its ending. */
export interface TextLine {
  /** The line number, starting at 1. */
  readonly number: number;
  readonly text: string;
}

/** The limit is high because the header line of a wide CSV file has a title for each of thousands of series. */
const defaultLineBytesMax = 16 * 1_048_576;

/**
 * Splits UTF-8 into lines, and yields one array of lines for each chunk. Lines end with LF or CRLF. If the first chunk has no LF,
 * they may end with CR, as Excel for Mac writes them.
 *
 * @throws {MalformedInput} that names the line
 */
export async function* textLines(
  chunks: AsyncIterable<Buffer>,
  lineBytesMax: number = defaultLineBytesMax,
): AsyncGenerator<TextLine[], void, void> {
  const splitter = new LineSplitter(lineBytesMax);
  const decode = (line: Buffer): TextLine => {
    const number = splitter.lineNumber;
    const text = line.toString("utf8", 0, line.at(-1) === 0x0d ? line.length - 1 : line.length);
    if (!text.includes("\ufffd") || isUtf8(line)) return { number, text };
    throw new MalformedInput(`line ${number}: it is not UTF-8`);
  };
  let endsWithCr: boolean | undefined;
  for await (const chunk of chunks) {
    endsWithCr ??= !chunk.includes(0x0a) && chunk.subarray(0, -1).includes(0x0d);
    const bytes = endsWithCr ? Buffer.from(chunk.map((byte) => (byte === 0x0d ? 0x0a : byte))) : chunk;
    yield Array.from(splitter.push(bytes), decode);
  }
  yield Array.from(splitter.end(), decode);
}

/** Runs `parse`, and rethrows an error that the line has caused as a {@link MalformedInput} with the line number. */
export function atLine<Result>(number: number, parse: () => Result): Result {
  try {
    return parse();
  } catch (error) {
    if (error instanceof MalformedInput || isInvalidDocument(error))
      throw new MalformedInput(`line ${number}: ${error.message}`);
    throw error;
  }
}
