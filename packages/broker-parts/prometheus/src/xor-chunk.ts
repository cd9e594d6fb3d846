/** The number of samples per chunk, as in Prometheus. */
export const chunkSamplesMax = 120;

/** Maximum encoded size of a sample: 4 + 64 bits for the timestamp, and 13 + 64 bits for the value. */
const sampleBytesMax = 19;

/** The size classes of a timestamp's delta of deltas: its width, the prefix that selects it, and the prefix's length. */
const differences = [
  { bits: 14, prefix: 0b10, prefixBits: 2 },
  { bits: 17, prefix: 0b110, prefixBits: 3 },
  { bits: 20, prefix: 0b1110, prefixBits: 4 },
] as const;

/**
 * Encodes samples as a Prometheus XOR chunk: the sample count, then timestamps as deltas of deltas, and values as the XOR with
 * the previous value.
 *
 * @param start - the index of the first sample
 * @param end - the index after the last sample; a chunk holds at most 65,535 samples
 * @see https://github.com/prometheus/prometheus/blob/main/tsdb/docs/format/chunks.md
 */
export function encodeXorChunk(
  timestampsMs: Float64Array,
  values: Float64Array,
  start: number,
  end: number,
): Buffer {
  const out = new BitWriter(2 + (end - start) * sampleBytesMax);
  out.put(end - start, 16);
  const words = new Uint32Array(values.buffer, values.byteOffset, 2 * values.length);
  let low = words[2 * start]!;
  let high = words[2 * start + 1]!;
  const first = timestampsMs[start]!;
  out.varint(first < 0 ? -2 * first - 1 : 2 * first);
  out.put(high, 32);
  out.put(low, 32);
  let deltaMs = 0;
  // The current XOR window: the numbers of zeros before and after the significant bits.
  let leading = 64;
  let trailing = 64;
  for (let i = start + 1; i < end; i++) {
    const nextDeltaMs = timestampsMs[i]! - timestampsMs[i - 1]!;
    if (i === start + 1) out.varint(nextDeltaMs);
    else putDifference(out, nextDeltaMs - deltaMs);
    deltaMs = nextDeltaMs;

    const lowXor = words[2 * i]! ^ low;
    const highXor = words[2 * i + 1]! ^ high;
    low = words[2 * i]!;
    high = words[2 * i + 1]!;
    if ((lowXor | highXor) === 0) {
      out.put(0, 1);
      continue;
    }
    const ownLeading = Math.min(31, highXor === 0 ? 32 + Math.clz32(lowXor) : Math.clz32(highXor));
    const ownTrailing = lowXor === 0 ? 32 + trailingZeros(highXor) : trailingZeros(lowXor);
    if (ownLeading >= leading && ownTrailing >= trailing) out.put(0b10, 2);
    else {
      leading = ownLeading;
      trailing = ownTrailing;
      out.put(0b11, 2);
      out.put(leading, 5);
      // A width of 64 does not fit in six bits, and is written as 0.
      out.put((64 - leading - trailing) & 63, 6);
    }
    const width = 64 - leading - trailing;
    if (trailing >= 32) out.put(highXor >>> (trailing - 32), width);
    else {
      const inLow = 32 - trailing;
      if (width > inLow) out.put(highXor, width - inLow);
      out.put(lowXor >>> trailing, Math.min(width, inLow));
    }
  }
  return out.end();
}

function putDifference(out: BitWriter, difference: number): void {
  if (difference === 0) {
    out.put(0, 1);
    return;
  }
  for (const { bits, prefix, prefixBits } of differences) {
    const most = 2 ** (bits - 1);
    if (difference <= -most || difference > most) continue;
    out.put(prefix, prefixBits);
    out.put(difference, bits);
    return;
  }
  out.put(0b1111, 4);
  out.put(Math.floor(difference / 2 ** 32), 32);
  out.put(difference, 32);
}

function trailingZeros(value: number): number {
  return 31 - Math.clz32(value & -value);
}

/** Writes bits one after another, the highest first. */
class BitWriter {
  readonly #bytes: Buffer;
  #position = 0;
  /** The number of bits already written in the current byte. */
  #used = 0;

  constructor(bytesMax: number) {
    this.#bytes = Buffer.alloc(bytesMax);
  }

  /** Writes the lowest `width` bits of a value, at most 32. */
  put(value: number, width: number): void {
    for (let left = width; left > 0; ) {
      const count = Math.min(left, 8 - this.#used);
      left -= count;
      const bits = (value >>> left) & (2 ** count - 1);
      this.#used += count;
      this.#bytes[this.#position]! |= bits << (8 - this.#used);
      if (this.#used < 8) continue;
      this.#position++;
      this.#used = 0;
    }
  }

  varint(value: number): void {
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.put((rest % 0x80) | 0x80, 8);
    this.put(rest, 8);
  }

  end(): Buffer {
    return this.#bytes.subarray(0, this.#position + (this.#used > 0 ? 1 : 0));
  }
}
