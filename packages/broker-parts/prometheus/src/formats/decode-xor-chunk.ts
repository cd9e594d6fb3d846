import { MalformedInput, type SeriesSamples } from "./series-samples.ts";

/** The width in bits of a timestamp's delta of deltas, indexed by the number of leading ones in its prefix. */
const differenceBits = [0, 14, 17, 20, 64] as const;

/**
 * Decodes an XOR chunk of Prometheus; the inverse of `encodeXorChunk`.
 *
 * @throws {MalformedInput} if it is cut off
 * @see https://github.com/prometheus/prometheus/blob/main/tsdb/docs/format/chunks.md
 */
export function decodeXorChunk(bytes: Uint8Array): Pick<SeriesSamples, "timestampsMs" | "values"> {
  const bits = new BitReader(bytes);
  const count = bits.take(16);
  const timestampsMs = new Float64Array(count);
  const values = new Float64Array(count);
  if (count === 0) return { timestampsMs, values };
  const words = new Uint32Array(values.buffer);
  const first = bits.varint();
  timestampsMs[0] = first % 2 === 0 ? first / 2 : -(first + 1) / 2;
  words[1] = bits.take(32);
  words[0] = bits.take(32);
  let deltaMs = 0;
  // The current XOR window: the number of significant bits, and the number of trailing zeros.
  let width = 64;
  let trailing = 0;
  for (let i = 1; i < count; i++) {
    deltaMs += i === 1 ? bits.varint() : takeDifference(bits);
    timestampsMs[i] = timestampsMs[i - 1]! + deltaMs;
    let high = 0;
    let low = 0;
    if (bits.take(1) === 1) {
      if (bits.take(1) === 1) {
        const leading = bits.take(5);
        width = bits.take(6) || 64;
        trailing = 64 - leading - width;
      }
      const lowWidth = Math.max(0, Math.min(width, 32 - trailing));
      high = bits.take(width - lowWidth) << Math.max(0, trailing - 32);
      low = bits.take(lowWidth) << trailing;
    }
    words[2 * i] = words[2 * i - 2]! ^ low;
    words[2 * i + 1] = words[2 * i - 1]! ^ high;
  }
  return { timestampsMs, values };
}

function takeDifference(bits: BitReader): number {
  let ones = 0;
  while (ones < 4 && bits.take(1) === 1) ones++;
  const width = differenceBits[ones]!;
  if (width === 0) return 0;
  if (width === 64) return (bits.take(32) | 0) * 2 ** 32 + bits.take(32);
  const difference = bits.take(width);
  return difference > 1 << (width - 1) ? difference - (1 << width) : difference;
}

/** Reads bits one after another, the highest first. */
class BitReader {
  readonly #bytes: Uint8Array;
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Reads at most 32 bits as an unsigned number. */
  take(width: number): number {
    if (this.#position + width > 8 * this.#bytes.length) throw new MalformedInput("a chunk is cut off");
    let value = 0;
    for (let left = width; left > 0; ) {
      const available = 8 - (this.#position & 7);
      const count = Math.min(left, available);
      value =
        (value << count) |
        ((this.#bytes[this.#position >>> 3]! >>> (available - count)) & ((1 << count) - 1));
      this.#position += count;
      left -= count;
    }
    return value >>> 0;
  }

  varint(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 0x80) {
      const byte = this.take(8);
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
  }
}
