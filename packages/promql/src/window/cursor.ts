/** Finds instants among the samples of a series, for instants that do not fall. */
export class Cursor {
  readonly #timestampsMs: Float64Array;
  #index = 0;
  #stride = 0;

  /** @param timestampsMs - rising */
  constructor(timestampsMs: Float64Array) {
    this.#timestampsMs = timestampsMs;
  }

  /** The index of the first sample after an instant. Steps and samples are mostly regular, so it tries its last stride first. */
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
