import type { IncomingMessage } from "node:http";
import { freeChunk } from "./free-chunk.ts";

/**
 * Reads the body of a request.
 *
 * @param allocate - returns memory of at least so many bytes
 * @returns undefined when it is larger than `bytesMax`. The rest is not read then: answer, and end the connection
 */
export async function readBody(
  request: IncomingMessage,
  bytesMax: number,
  allocate: (bytes: number) => Buffer = Buffer.allocUnsafe,
): Promise<Buffer | undefined> {
  const parts: Buffer[] = [];
  let length = 0;
  // A request that is destroyed takes its connection along, and the answer with it.
  const body: AsyncIterable<Buffer> = request.iterator({ destroyOnReturn: false });
  for await (const part of body) {
    length += part.length;
    if (length > bytesMax) return undefined;
    parts.push(part);
  }
  const whole = allocate(length).subarray(0, length);
  let at = 0;
  for (const part of parts) {
    at += part.copy(whole, at);
    freeChunk(part);
  }
  return whole;
}
