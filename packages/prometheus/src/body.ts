import type { IncomingMessage } from "node:http";
import type { ByteBudget } from "@mon/intake";
import { readBody } from "@mon/rpc";
import { buffers } from "./buffers.ts";
import { Refusal } from "./refusal.ts";
import { decompress, decompressedSize } from "./snappy.ts";

/** A request's body, whose memory counts as under way until it is disposed, and is gone then. */
export interface Body extends AsyncDisposable {
  readonly bytes: Buffer;
}

/** How long a request waits for room, in milliseconds. */
const patienceMs = 5_000;
/** Before a body is read, room is reserved for so many times its size: most need less after decompression. */
const expectedRatio = 16;

/**
 * Reads a body that is compressed with Snappy.
 *
 * @param bytesMax - before and after decompression
 * @throws {Refusal} 413 when it is larger, 400 when it is not Snappy's, 503 when there is no room
 */
export async function readSnappy(
  request: IncomingMessage,
  bytesMax: number,
  budget: ByteBudget,
): Promise<Body> {
  const declared = Number(request.headers["content-length"] ?? bytesMax);
  if (declared > bytesMax) throw tooLarge(declared, bytesMax);
  let reserved = 0;
  /** Holds so many bytes in all. It holds none while it waits, or requests that wait would keep each other from going on. */
  const reserve = async (bytes: number): Promise<void> => {
    if (bytes <= reserved) budget.release(reserved - bytes);
    else if (!budget.tryAcquire(bytes - reserved)) {
      budget.release(reserved);
      reserved = 0;
      await budget.acquire(bytes, AbortSignal.timeout(patienceMs)).catch(() => {
        throw new Refusal(503, "too many bytes are under way, try again shortly");
      });
    }
    reserved = bytes;
  };
  try {
    await reserve(Math.min(declared * expectedRatio, bytesMax));
    const compressed = await readBody(request, bytesMax, (bytes) => buffers.take(bytes));
    if (compressed === undefined) throw tooLarge("more", bytesMax);
    const size = decompressedSize(compressed);
    if (size > bytesMax) throw tooLarge(size, bytesMax);
    await reserve(compressed.length + size);
    const bytes = decompressBody(compressed, buffers.take(size).subarray(0, size));
    buffers.give(compressed);
    return {
      bytes,
      async [Symbol.asyncDispose]() {
        buffers.give(bytes);
        budget.release(reserved);
      },
    };
  } catch (error) {
    budget.release(reserved);
    throw error;
  }
}

function tooLarge(bytes: number | "more", bytesMax: number): Refusal {
  return new Refusal(413, `expected at most ${bytesMax} bytes, got ${bytes}: send smaller requests`);
}

function decompressBody(compressed: Buffer, output: Buffer): Buffer {
  try {
    return decompress(compressed, output);
  } catch (cause) {
    throw new Refusal(400, `the body is not compressed with Snappy: ${(cause as Error).message}`);
  }
}
