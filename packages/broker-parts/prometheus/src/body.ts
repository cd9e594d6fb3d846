import type { IncomingMessage } from "node:http";
import { Code, ConnectError } from "@connectrpc/connect";
import { decompress, decompressedSize } from "@mon/base/internal";
import { isZstd } from "@mon/base/node";
import type { ByteBudget } from "@mon/intake";
import { decompressedBody, isOutOfRoom, Reservation, readBody } from "@mon/rpc";
import { buffers } from "./buffers.ts";
import { Refusal } from "./refusal.ts";

/** A request body. It counts against the byte budget until it is disposed, which also returns its memory to the pool. */
export interface Body extends AsyncDisposable {
  readonly bytes: Buffer;
}

/**
 * Reads and decompresses a body in Snappy or zstd. Its first bytes decide which, because vmagent sends blocks from its disk queue
 * under the header of its current protocol. Its bytes are reserved in the budget as they arrive.
 *
 * @param bytesMax - applies both before and after decompression
 * @param rewrite - returns the bytes that replace the decompressed ones
 * @throws {Refusal} 413 if the body is too large, 400 if it cannot be decompressed, 503 if the budget is exhausted
 */
export async function readCompressed(
  request: IncomingMessage,
  bytesMax: number,
  budget: ByteBudget,
  rewrite?: (bytes: Buffer) => Buffer,
): Promise<Body> {
  const declared = Number(request.headers["content-length"] ?? 0);
  if (declared > bytesMax) throw tooLarge(declared, bytesMax);
  const reservation = new Reservation(budget);
  try {
    const compressed = await readBody(request, bytesMax, (bytes) => buffers.take(bytes), reservation);
    if (compressed === undefined) throw tooLarge("more", bytesMax);
    // No valid Snappy block begins like a zstd frame.
    const inZstd = isZstd(compressed);
    const sent = await (inZstd ? fromZstd : fromSnappy)(compressed, bytesMax, reservation);
    buffers.give(compressed);
    const bytes = rewrite?.(sent) ?? sent;
    if (bytes !== sent) await reservation.add(bytes.length);
    return {
      bytes,
      async [Symbol.asyncDispose]() {
        if (!inZstd) buffers.give(sent);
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

/** The error for a body that has more than `bytesMax` bytes. */
export function tooLarge(bytes: number | "more", bytesMax: number): Refusal {
  return new Refusal(413, `expected at most ${bytesMax} bytes, got ${bytes}: send smaller requests`);
}

async function fromZstd(compressed: Buffer, bytesMax: number, reservation: Reservation): Promise<Buffer> {
  try {
    return await decompressedBody("zstd", compressed, bytesMax, reservation);
  } catch (error) {
    if (!(error instanceof ConnectError) || isOutOfRoom(error)) throw error;
    const { code, rawMessage } = error as ConnectError;
    throw code === Code.ResourceExhausted ? tooLarge("more", bytesMax) : new Refusal(400, rawMessage);
  }
}

/** The result is from the pool of buffers. An empty body, with which people and probes test an endpoint, stays empty. */
async function fromSnappy(compressed: Buffer, bytesMax: number, reservation: Reservation): Promise<Buffer> {
  const size = decompressedSize(compressed);
  if (size > bytesMax) throw tooLarge(size, bytesMax);
  await reservation.add(size);
  const output = buffers.take(size).subarray(0, size);
  try {
    return compressed.length === 0 ? output : decompress(compressed, output);
  } catch (cause) {
    throw new Refusal(400, `the body is not compressed with Snappy: ${(cause as Error).message}`);
  }
}
