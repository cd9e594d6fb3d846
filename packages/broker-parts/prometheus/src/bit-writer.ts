/** Writes bits one after another, the highest first. */
export class BitWriter {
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

/** Writes the values of one column of a chunk: the first in full, and each other as the XOR with the previous one. */
export class XorWriter {
  readonly #out: BitWriter;
  #isFirst = true;
  /** The current window: the numbers of zeros before and after the significant bits. */
  #leading = 64;
  #trailing = 64;

  constructor(out: BitWriter) {
    this.#out = out;
  }

  /**
   * @param words - the column, with two words for each value
   * @param index - of the value after the one that was written last
   */
  put(words: Int32Array, index: number): void {
    const low = words[2 * index]!;
    const high = words[2 * index + 1]!;
    if (this.#isFirst) {
      this.#out.put(high, 32);
      this.#out.put(low, 32);
      this.#isFirst = false;
    } else this.#putXor(high ^ words[2 * index - 1]!, low ^ words[2 * index - 2]!);
  }

  #putXor(high: number, low: number): void {
    const out = this.#out;
    if ((low | high) === 0) {
      out.put(0, 1);
      return;
    }
    const ownLeading = Math.min(31, high === 0 ? 32 + Math.clz32(low) : Math.clz32(high));
    const ownTrailing = low === 0 ? 32 + trailingZeros(high) : trailingZeros(low);
    if (ownLeading >= this.#leading && ownTrailing >= this.#trailing) out.put(0b10, 2);
    else {
      this.#leading = ownLeading;
      this.#trailing = ownTrailing;
      out.put(0b11, 2);
      out.put(ownLeading, 5);
      // A width of 64 does not fit in six bits, and is written as 0.
      out.put((64 - ownLeading - ownTrailing) & 63, 6);
    }
    const trailing = this.#trailing;
    const width = 64 - this.#leading - trailing;
    if (trailing >= 32) out.put(high >>> (trailing - 32), width);
    else {
      const inLow = 32 - trailing;
      if (width > inLow) out.put(high, width - inLow);
      out.put(low >>> trailing, Math.min(width, inLow));
    }
  }
}

function trailingZeros(value: number): number {
  return 31 - Math.clz32(value & -value);
}
