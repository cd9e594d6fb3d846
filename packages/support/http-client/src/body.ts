import type { IncomingMessage } from "node:http";
import { decompress } from "@mon/base/node";

/** Returns the decompressed body of a response. Ending the iteration early closes the connection. */
export function decodedBody(response: IncomingMessage): AsyncIterable<Buffer> {
  return response.headers["content-encoding"] === "gzip" ? decompress("gzip", response) : response;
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
