import type { IncomingMessage } from "node:http";
import { promisify } from "node:util";
import { gunzip, gunzipSync } from "node:zlib";
import { freeBuffer } from "@mon/base/internal";

/** The limit of a decompressed body if `body_size_limit` is not set: about a million series. */
const defaultBodyBytesMax = 128 * 1_048_576;
/** Up to this compressed size, a round trip to the thread pool would add much to the cost of decompression. */
const synchronousBytesMax = 65_536;
/** The size in gzip's trailer is not trusted beyond this compression ratio. */
const ratioMax = 100;

/**
 * Receives a whole body, and then decompresses it in one call, which takes much less CPU time than a stream.
 *
 * @param bodySizeLimit - 0 for the default
 * @throws if the body is incomplete, too long, or not valid gzip
 */
export async function receiveBody(response: IncomingMessage, bodySizeLimit: number): Promise<Buffer> {
  const bytesMax = bodySizeLimit || defaultBodyBytesMax;
  const sent = await receive(response, bytesMax);
  if (response.headers["content-encoding"] !== "gzip" || sent.length === 0) return sent;
  const statedBytes = sent.length < 4 ? 0 : sent.readUInt32LE(sent.length - 4);
  // With one byte to spare, zlib needs a single output buffer.
  const chunkSize = Math.max(4_096, Math.min(statedBytes + 1, sent.length * ratioMax, bytesMax));
  const options = { chunkSize, maxOutputLength: bytesMax - 1 };
  try {
    return sent.length <= synchronousBytesMax
      ? gunzipSync(sent, options)
      : await promisify(gunzip)(sent, options);
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE" ? tooLong(bytesMax) : error;
  }
}

/** Frees a result of {@link receiveBody}, so that it does not bring the next full garbage collection closer. */
export function freeBody(body: Buffer): void {
  // Smaller buffers share Node's pool.
  if (body.length > Buffer.poolSize / 2) freeBuffer(body.buffer);
}

function receive(response: IncomingMessage, bytesMax: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    if (response.destroyed) reject(response.errored ?? new Error("aborted"));
    const chunks: Buffer[] = [];
    let bytes = 0;
    response.on("data", (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes < bytesMax) chunks.push(chunk);
      else response.destroy(tooLong(bytesMax));
    });
    response.on("end", () => resolve(Buffer.concat(chunks)));
    response.on("error", reject);
  });
}

function tooLong(bytesMax: number): Error {
  return new Error(`the response exceeds body_size_limit, ${bytesMax} bytes`);
}
