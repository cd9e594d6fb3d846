import type { IncomingMessage } from "node:http";
import { Code, ConnectError } from "@connectrpc/connect";
import { decompress } from "@mon/base/node";
import { freeChunk } from "./free-chunk.ts";
import type { Reservation } from "./reservation.ts";

/** Senders write one zstd frame, or a few. Each takes a decompressor of its own. */
const framesMax = 1_024;

/**
 * Reads the body of a request.
 *
 * @param allocate - returns a buffer of at least the given size
 * @param reservation - grows as bytes arrive; nothing more is read while it waits for room
 * @returns undefined if the body exceeds `bytesMax`. The rest is then unread, so respond and close the connection
 * @throws {ConnectError} UNAVAILABLE when the reservation gets no room. The rest is not read either
 */
export async function readBody(
  request: IncomingMessage,
  bytesMax: number,
  allocate: (bytes: number) => Buffer = Buffer.allocUnsafe,
  reservation?: Reservation,
): Promise<Buffer | undefined> {
  // Destroying the request would close its connection before the response is sent.
  const body: AsyncIterable<Buffer> = request.iterator({ destroyOnReturn: false });
  const read = await readChunks(body, bytesMax, reservation);
  if (read === undefined) return undefined;
  const whole = allocate(read.length).subarray(0, read.length);
  let at = 0;
  for (const chunk of read.chunks) {
    at += chunk.copy(whole, at);
    freeChunk(chunk);
  }
  return whole;
}

/**
 * Collects the chunks of a stream, and reserves room for each as it arrives.
 *
 * @returns undefined when they have more than `bytesMax` bytes
 * @throws {ConnectError} UNAVAILABLE when the reservation gets no room
 */
export async function readChunks<Chunk extends Uint8Array>(
  stream: AsyncIterable<Chunk>,
  bytesMax: number,
  reservation: Reservation | undefined,
): Promise<{ readonly chunks: Chunk[]; readonly length: number } | undefined> {
  const chunks: Chunk[] = [];
  let length = 0;
  for await (const chunk of stream) {
    length += chunk.length;
    if (length > bytesMax) return undefined;
    if (reservation?.tryAdd(chunk.length) === false) await reservation.add(chunk.length);
    chunks.push(chunk);
  }
  return { chunks, length };
}

/** Whether {@link decompressedBody} supports an encoding. */
export function isBodyEncoding(encoding: string | null): encoding is "gzip" | "zstd" {
  return encoding === "gzip" || encoding === "zstd";
}

/**
 * Decompresses gzip or zstd, and reserves room for the output as it is produced.
 *
 * @throws {ConnectError} RESOURCE_EXHAUSTED for more than `bytesMax` bytes of output, INVALID_ARGUMENT for data that is not in that encoding,
 *   UNAVAILABLE when the reservation gets no room
 */
export async function decompressedBody(
  encoding: "gzip" | "zstd",
  compressed: Uint8Array,
  bytesMax: number,
  reservation: Reservation,
): Promise<Buffer<ArrayBuffer>> {
  if (compressed.length === 0) return Buffer.alloc(0);
  const read = await readChunks(
    decompress(encoding, [compressed], { framesMax }),
    bytesMax,
    reservation,
  ).catch((error: Error) => {
    if (error instanceof ConnectError) throw error;
    throw new ConnectError(`the body is not ${encoding}: ${error.message}`, Code.InvalidArgument);
  });
  if (read === undefined) throw bodyTooLarge(bytesMax);
  return Buffer.concat(read.chunks, read.length);
}

/** The error for a body that has more than `bytesMax` bytes, before or after decompression. */
export function bodyTooLarge(bytesMax: number): ConnectError {
  return new ConnectError(
    `expected at most ${bytesMax} bytes, got more: send smaller requests`,
    Code.ResourceExhausted,
  );
}
