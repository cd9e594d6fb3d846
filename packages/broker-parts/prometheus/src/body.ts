import type { IncomingMessage } from "node:http";
import { decompress, decompressedSize } from "@mon/base/snappy";
import type { ByteBudget } from "@mon/intake";
import { isOutOfRoom, Reservation, readBody } from "@mon/rpc";
import { buffers } from "./buffers.ts";
import { Refusal } from "./refusal.ts";

/** A request body. It counts against the byte budget until it is disposed, which also returns its memory to the pool. */
export interface Body extends AsyncDisposable {
  readonly bytes: Buffer;
}

/**
 * Reads and decompresses a Snappy-compressed body. Its bytes are reserved in the budget as they arrive.
 *
 * @param bytesMax - applies both before and after decompression
 * @throws {Refusal} 413 if the body is too large, 400 if it is not valid Snappy, 503 if the budget is exhausted
 */
export async function readSnappy(
  request: IncomingMessage,
  bytesMax: number,
  budget: ByteBudget,
): Promise<Body> {
  const declared = Number(request.headers["content-length"] ?? 0);
  if (declared > bytesMax) throw tooLarge(declared, bytesMax);
  const reservation = new Reservation(budget);
  try {
    const compressed = await readBody(request, bytesMax, (bytes) => buffers.take(bytes), reservation);
    if (compressed === undefined) throw tooLarge("more", bytesMax);
    const size = decompressedSize(compressed);
    if (size > bytesMax) throw tooLarge(size, bytesMax);
    await reservation.add(size);
    const bytes = decompressBody(compressed, buffers.take(size).subarray(0, size));
    buffers.give(compressed);
    return {
      bytes,
      async [Symbol.asyncDispose]() {
        buffers.give(bytes);
        reservation[Symbol.dispose]();
      },
    };
  } catch (error) {
    reservation[Symbol.dispose]();
    if (!isOutOfRoom(error)) throw error;
    // The rest of the body is discarded, so that the sender gets the response and can use the connection again.
    request.resume();
    throw new Refusal(503, error.rawMessage, "unavailable");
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
