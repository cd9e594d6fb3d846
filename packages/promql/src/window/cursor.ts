/** Searches the samples of a series for a non-decreasing sequence of timestamps. */
export class Cursor {
  readonly #timestampsMs: Float64Array;
  #index = 0;
  #stride = 0;

  /** @param timestampsMs - in ascending order */
  constructor(timestampsMs: Float64Array) {
    this.#timestampsMs = timestampsMs;
  }

  /**
   * Returns the index of the first sample after `instantMs`. Steps and samples are usually regular, so it tries the last
   * stride first.
   */
  firstAfter(instantMs: number): number {
    const index = firstAfter(this.#timestampsMs, instantMs, this.#index, this.#stride);
    this.#stride = index - this.#index;
    this.#index = index;
    return index;
  }
}

/** Returns the index of the first sample after `instantMs`, which is at least `from`. The search starts at `from + stride`. */
export function firstAfter(
  timestampsMs: Float64Array,
  instantMs: number,
  from: number,
  stride: number,
): number {
  const length = timestampsMs.length | 0;
  let index = Math.min((from + stride) | 0, length);
  while (index > from && timestampsMs[(index - 1) | 0]! > instantMs) index = (index - 1) | 0;
  while (index < length && timestampsMs[index]! <= instantMs) index = (index + 1) | 0;
  return index;
}
