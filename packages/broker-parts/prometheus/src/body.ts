import type { IncomingMessage } from "node:http";
import { decompress, decompressedSize } from "@mon/base/snappy";
import type { ByteBudget } from "@mon/intake";
import { isOutOfRoom, Reservation, readBody } from "@mon/rpc";
import { buffers } from "./buffers.ts";
import { Refusal } from "./refusal.ts";

/** A request's body, whose memory counts as under way until it is disposed, and is gone then. */
export interface Body extends AsyncDisposable {
  readonly bytes: Buffer;
}

/**
 * Reads a body that is compressed with Snappy. Room in the budget is reserved as its bytes arrive.
 *
 * @param bytesMax - before and after decompression
 * @throws {Refusal} 413 when it is larger, 400 when it is not Snappy's, 503 when there is no room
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
