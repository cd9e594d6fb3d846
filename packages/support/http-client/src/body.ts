import type { IncomingMessage } from "node:http";
import { pipeline } from "node:stream";
import { createGunzip } from "node:zlib";

/** Returns the decompressed body of a response. Ending the iteration early closes the connection. */
export function decodedBody(response: IncomingMessage): AsyncIterable<Buffer> {
  if (response.headers["content-encoding"] !== "gzip") return response;
  // An error of either stream reaches the reader of the last one.
  return pipeline(response, createGunzip(), () => {});
}

/**
 * Reads the whole body of a response.
 *
 * @throws {RangeError} if it has more than `bytesMax` bytes after decompression
 */
export async function readBody(response: IncomingMessage, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of decodedBody(response)) {
    bytes += chunk.length;
    if (bytes > bytesMax) throw new RangeError(`the response is larger than the limit of ${bytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
