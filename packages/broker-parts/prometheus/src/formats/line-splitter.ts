import { MalformedInput } from "./series-samples.ts";

const lineFeed = 0x0a;
const byteOrderMark = Buffer.of(0xef, 0xbb, 0xbf);

/** Cuts a stream of bytes into lines. It holds at most one incomplete line, whose size is limited. */
export class LineSplitter {
  /** The number of the line that was returned last, from 1. */
  lineNumber = 0;
  readonly #lineBytesMax: number;
  #pending: Buffer[] = [];
  #pendingBytes = 0;

  constructor(lineBytesMax: number) {
    this.#lineBytesMax = lineBytesMax;
  }

  /**
   * Yields the lines that end in a chunk, without their line feeds. A line may be a view of the chunk.
   *
   * @throws {MalformedInput} as soon as a line exceeds the limit
   */
  *push(chunk: Buffer): Generator<Buffer, void, void> {
    let start = 0;
    for (let end = chunk.indexOf(lineFeed); end >= 0; end = chunk.indexOf(lineFeed, start)) {
      this.#hold(chunk.subarray(start, end));
      start = end + 1;
      yield this.#take();
    }
    if (start < chunk.length) this.#hold(chunk.subarray(start));
  }

  /** Yields the last line, if it has no line feed. */
  *end(): Generator<Buffer, void, void> {
    if (this.#pendingBytes > 0) yield this.#take();
  }

  #hold(part: Buffer): void {
    this.#pendingBytes += part.length;
    if (this.#pendingBytes > this.#lineBytesMax) {
      const problem = `expected at most ${this.#lineBytesMax} bytes, got more: split a long series into several lines`;
      throw new MalformedInput(`line ${this.lineNumber + 1}: ${problem}`);
    }
    this.#pending.push(part);
    // A sender of tiny chunks would otherwise cost an object for each byte.
    if (this.#pending.length > 4_096) this.#pending = [Buffer.concat(this.#pending)];
  }

  #take(): Buffer {
    const line = this.#pending.length === 1 ? this.#pending[0]! : Buffer.concat(this.#pending);
    this.#pending = [];
    this.#pendingBytes = 0;
    this.lineNumber++;
    // Concatenated files can have a byte order mark on later lines, too.
    return line[0] === byteOrderMark[0] && byteOrderMark.equals(line.subarray(0, 3))
      ? line.subarray(3)
      : line;
  }
}
