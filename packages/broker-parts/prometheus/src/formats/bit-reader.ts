import { MalformedInput } from "./series-samples.ts";

/** Reads bits one after another, the highest first. */
export class BitReader {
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

  /** Reads an integer. @param widths - its width in bits, by the number of leading ones in its prefix */
  prefixed(widths: readonly number[], isSigned: boolean): number {
    let ones = 0;
    while (ones < widths.length - 1 && this.take(1) === 1) ones++;
    const width = widths[ones]!;
    if (width === 0) return 0;
    if (width > 32) {
      const high = this.take(width - 32);
      return (isSigned ? (high << (64 - width)) >> (64 - width) : high) * 2 ** 32 + this.take(32);
    }
    const value = this.take(width);
    return isSigned && value > 1 << (width - 1) ? value - (1 << width) : value;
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

/** Reads the values of one column of a chunk; the inverse of `XorWriter`. */
export class XorReader {
  readonly #bits: BitReader;
  #isFirst = true;
  #high = 0;
  #low = 0;
  /** The current window: the number of significant bits, and the number of trailing zeros. */
  #width = 64;
  #trailing = 0;

  constructor(bits: BitReader) {
    this.#bits = bits;
  }

  /** Reads the next value into the two words of `index`. */
  take(words: Uint32Array, index: number): void {
    const bits = this.#bits;
    if (this.#isFirst || bits.take(1) === 1) {
      if (!this.#isFirst && bits.take(1) === 1) {
        const leading = bits.take(5);
        this.#width = bits.take(6) || 64;
        this.#trailing = 64 - leading - this.#width;
      }
      const lowWidth = Math.max(0, Math.min(this.#width, 32 - this.#trailing));
      this.#high ^= bits.take(this.#width - lowWidth) << Math.max(0, this.#trailing - 32);
      this.#low ^= bits.take(lowWidth) << this.#trailing;
      this.#isFirst = false;
    }
    words[2 * index] = this.#low;
    words[2 * index + 1] = this.#high;
  }
}
