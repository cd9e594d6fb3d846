import type { IncomingMessage } from "node:http";

/** Smaller parts cost more to free than to collect. */
const freedBytesMin = 8_192;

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
    free(part);
  }
  return whole;
}

/** Left to the collector, large parts would begin a collection of the whole heap every few requests. */
function free({ buffer, length }: Buffer): void {
  if (length >= freedBytesMin && length === buffer.byteLength && buffer instanceof ArrayBuffer)
    buffer.transfer(0);
}
