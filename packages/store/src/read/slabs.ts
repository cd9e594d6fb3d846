/** The largest slab, in numbers. From 256 KiB on, glibc maps new pages for each allocation, and their faults cost more than decoding. */
const slabLengthMax = 16_000;
/** The largest slab that is kept for reuse, in numbers. */
const reusedLengthMax = 1_048_576;

/** Cuts arrays from larger ones. Allocating an array for each series would cost more than decoding a short series. */
export class Slabs {
  #slab = new Float64Array(0);
  #used = 0;
  /** The total length of the arrays that were handed out since the last {@link reuse}. */
  #allocated = 0;

  /** Returns an array. It is filled with zeros, unless {@link reuse} has been called. */
  readonly allocate: (length: number) => Float64Array = (length) => {
    if (this.#used + length > this.#slab.length) {
      const grown = Math.min(4 * Math.max(this.#slab.length, length), slabLengthMax);
      this.#slab = new Float64Array(Math.max(length, grown));
      this.#used = 0;
    }
    this.#used += length;
    this.#allocated += length;
    return this.#slab.subarray(this.#used - length, this.#used);
  };

  /** Allows later arrays to overwrite all earlier ones. The memory then stays in the processor's cache. */
  reuse(): void {
    if (this.#allocated > this.#slab.length && 2 * this.#allocated <= reusedLengthMax)
      this.#slab = new Float64Array(2 * this.#allocated);
    this.#used = 0;
    this.#allocated = 0;
  }
}
