/**
 * A decoder of Snappy's block format, which Prometheus's remote protocols and LevelDB's tables use.
 *
 * @packageDocumentation
 */
import { copyBytes, copyWords, Memory } from "./copy-bytes.ts";

/** Returns the uncompressed size from a block's preamble; infinity if its varint is longer than five bytes. */
export function decompressedSize(compressed: Uint8Array): number {
  let size = 0;
  for (let i = 0; i < 5; i++) {
    const byte = compressed[i] ?? 0;
    size += (byte & 0x7f) * 128 ** i;
    if (byte < 0x80) return size;
  }
  return Number.POSITIVE_INFINITY;
}

/**
 * Decompresses a Snappy block, copying whole words for speed. The caller must check {@link decompressedSize} first.
 *
 * @param output - a buffer of exactly that size
 * @throws {RangeError} when the block is malformed
 * @see https://github.com/google/snappy/blob/main/format_description.txt
 */
export function decompress(
  compressed: Uint8Array,
  output: Buffer = Buffer.allocUnsafe(decompressedSize(compressed)),
): Buffer {
  const size = output.length;
  const source = new Memory(compressed);
  const target = new Memory(output);
  const read = source.view;
  const written = target.view;
  const end = compressed.length;
  let from = compressed.findIndex((byte) => byte < 0x80) + 1;
  let to = 0;
  const safeEnd = end - 64;
  const safeSize = size - 64;
  while (from < end) {
    const tag = read.getUint8(from++);
    const kind = tag & 3;
    let length = (tag >>> 2) + 1;
    // Far from both ends, the usual elements need few checks, and may copy more than their length.
    if (from < safeEnd && to < safeSize && kind !== 3) {
      if (kind !== 0) {
        const distance = kind === 2 ? read.getUint16(from, true) : read.getUint8(from) | ((tag >>> 5) << 8);
        if (distance >= 8 && distance <= to) {
          if (kind === 1) length = ((tag >>> 2) & 7) + 4;
          copyWords(written, to - distance, written, to, length);
          from += kind;
          to += length;
          continue;
        }
      } else if (length <= 60) {
        copyWords(read, from, written, to, length);
        from += length;
        to += length;
        continue;
      }
    }
    // The next bytes hold the length of a long literal, or the distance of a copy.
    const extraBytes = kind === 0 ? (length > 60 ? length - 60 : 0) : kind === 3 ? 4 : kind;
    if (from + extraBytes > end) throw malformed(from, "it ends in the middle of an element");
    let extra = 0;
    if (extraBytes === 2) extra = read.getUint16(from, true);
    else for (let i = extraBytes - 1; i >= 0; i--) extra = extra * 256 + read.getUint8(from + i);
    from += extraBytes;
    if (kind === 0) {
      if (extraBytes > 0) length = extra + 1;
      if (from + length > end || to + length > size) throw malformed(from, "a literal is too long");
      copyBytes(source, from, target, to, length);
      from += length;
    } else {
      const distance = kind === 1 ? extra + ((tag >>> 5) << 8) : extra;
      if (kind === 1) length = ((tag >>> 2) & 7) + 4;
      if (distance === 0 || distance > to || to + length > size)
        throw malformed(from, "a copy is out of range");
      const stop = to + length;
      if (distance < 8 || stop + 7 > size) for (let i = to; i < stop; i++) output[i] = output[i - distance]!;
      else copyWords(written, to - distance, written, to, length);
    }
    to += length;
  }
  if (to < size) throw malformed(from, `it has ${to} of ${size} bytes`);
  return output;
}

function malformed(position: number, reason: string): RangeError {
  return new RangeError(`byte ${position}: ${reason}`);
}
