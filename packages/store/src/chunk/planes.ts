import type { ByteWriter } from "../bytes/byte-writer.ts";
import type { ByteReader } from "./byte-reader.ts";

/**
 * Writes doubles as byte planes: the highest byte of every value, then the second byte of every value, and so on. This groups
 * the signs, exponents and leading digits, which repeat even in noisy data, so that zstd can compress them.
 *
 * @param bytes - eight for each double, the lowest first
 */
export function writePlanes(out: ByteWriter, bytes: Uint8Array, length: number): void {
  out.reserve(8 * length);
  for (let plane = 7; plane >= 0; plane--) {
    for (let i = plane; i < 8 * length; i += 8) out.bytes[out.length++] = bytes[i]!;
  }
}

/** Reads the first `count` of `length` doubles. */
export function readPlanes(reader: ByteReader, bytes: Uint8Array, length: number, count: number): void {
  const planes = reader.take(8 * length);
  for (let plane = 7; plane >= 0; plane--) {
    const start = (7 - plane) * length;
    for (let i = 0; i < count; i++) bytes[8 * i + plane] = planes[start + i]!;
  }
}
