import { isUtf8 } from "node:buffer";
import { LineSplitter, MalformedInput } from "@mon/prometheus/formats";

/** A line without its ending. */
export interface TextLine {
  /** From 1. */
  readonly number: number;
  readonly text: string;
}

/** A wide CSV file has a title for each of thousands of series in one line. */
const lineBytesMax = 16 * 1_048_576;

/**
 * Cuts UTF-8 into lines, and yields those of each chunk together. Lines end with LF or CRLF. If the first chunk has no LF, they may end
 * with CR, as Excel for Mac writes them.
 *
 * @throws {MalformedInput} that names the line
 */
export async function* textLines(chunks: AsyncIterable<Buffer>): AsyncGenerator<TextLine[], void, void> {
  const splitter = new LineSplitter(lineBytesMax);
  const decode = (line: Buffer): TextLine => {
    const number = splitter.lineNumber;
    const text = line.toString("utf8", 0, line.at(-1) === 0x0d ? line.length - 1 : line.length);
    if (!text.includes("\ufffd") || isUtf8(line)) return { number, text };
    throw new MalformedInput(
      `line ${number}: it is not UTF-8; name the file's encoding, for example with --encoding windows-1252`,
    );
  };
  let endsWithCr: boolean | undefined;
  for await (const chunk of chunks) {
    endsWithCr ??= !chunk.includes(0x0a) && chunk.subarray(0, -1).includes(0x0d);
    const bytes = endsWithCr ? Buffer.from(chunk.map((byte) => (byte === 0x0d ? 0x0a : byte))) : chunk;
    yield Array.from(splitter.push(bytes), decode);
  }
  yield Array.from(splitter.end(), decode);
}

/** Runs the parser of a line. @throws {MalformedInput} that names the line, for this error and for a `RangeError` */
export function atLine<Result>(number: number, parse: () => Result): Result {
  try {
    return parse();
  } catch (error) {
    if (error instanceof MalformedInput || error instanceof RangeError)
      throw new MalformedInput(`line ${number}: ${error.message}`);
    throw error;
  }
}
