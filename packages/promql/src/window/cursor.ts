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
    const timestampsMs = this.#timestampsMs;
    const { length } = timestampsMs;
    const before = this.#index;
    let index = Math.min(before + this.#stride, length);
    while (index > before && timestampsMs[index - 1]! > instantMs) index--;
    while (index < length && timestampsMs[index]! <= instantMs) index++;
    this.#stride = index - before;
    this.#index = index;
    return index;
  }
}
