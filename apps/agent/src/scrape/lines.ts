import { isUtf8 } from "node:buffer";

/** The limit of a decompressed body if `body_size_limit` is not set: about a million series. */
const defaultBodyBytesMax = 128 * 1_048_576;
const lineBytesMax = 1_048_576;

/**
 * Calls `onLine` for each line of a body, without holding more than one chunk and one line.
 *
 * @param bodySizeLimit - 0 for the default
 * @throws {Error} if the body is too long
 * @throws {RangeError} if a line is too long, or a line other than a comment is not UTF-8
 */
export async function readLines(
  body: AsyncIterable<Buffer>,
  bodySizeLimit: number,
  onLine: (line: string) => void,
): Promise<void> {
  const bodyBytesMax = bodySizeLimit || defaultBodyBytesMax;
  let bodyBytes = 0;
  let rest: Buffer = Buffer.alloc(0);
  for await (const chunk of body) {
    bodyBytes += chunk.length;
    if (bodyBytes >= bodyBytesMax)
      throw new Error(`the response exceeds body_size_limit, ${bodyBytesMax} bytes`);
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let start = 0;
    for (let end = bytes.indexOf(10); end >= 0; end = bytes.indexOf(10, start)) {
      onLine(decode(bytes, start, end));
      start = end + 1;
    }
    rest = bytes.subarray(start);
    if (rest.length > lineBytesMax) throw new RangeError(`a line is longer than ${lineBytesMax} bytes`);
  }
  if (rest.length > 0) onLine(decode(rest, 0, rest.length));
}

function decode(bytes: Buffer, start: number, end: number): string {
  const line = bytes.toString("utf8", start, end);
  // With replacement characters, different label values would become one series.
  if (line.includes("\ufffd") && !line.startsWith("#") && !isUtf8(bytes.subarray(start, end)))
    throw new RangeError(`expected UTF-8, got ${line.slice(0, 200)}`);
  return line;
}
