/**
 * A schedule of arrivals at a fixed rate, independent of responses: arrival k is due k / perSecond seconds after the start.
 * Latency measured from the due time includes the wait behind a stalled server, which latency measured from the send time
 * omits.
 *
 * @see Tene, "How NOT to Measure Latency", on coordinated omission
 */
export class Arrivals {
  readonly count: number;
  readonly #startMs: number;
  readonly #intervalMs: number;

  /** @throws {RangeError} when the rate or the number is not positive */
  constructor(options: { readonly startMs: number; readonly perSecond: number; readonly count: number }) {
    const { startMs, perSecond, count } = options;
    if (!(perSecond > 0 && Number.isFinite(perSecond)))
      throw new RangeError(`expected a positive rate, got ${perSecond}`);
    if (!(Number.isInteger(count) && count > 0))
      throw new RangeError(`expected a positive number of arrivals, got ${count}`);
    this.count = count;
    this.#startMs = startMs;
    this.#intervalMs = 1_000 / perSecond;
  }

  /** When an arrival is due, in milliseconds. */
  dueAt(arrival: number): number {
    return this.#startMs + arrival * this.#intervalMs;
  }

  /** Returns how many arrivals are due at or before a time. */
  dueBy(nowMs: number): number {
    if (nowMs < this.#startMs) return 0;
    let due = Math.floor((nowMs - this.#startMs) / this.#intervalMs);
    // Corrects for rounding errors, so that the result agrees with `dueAt`.
    while (this.dueAt(due) <= nowMs) due++;
    while (due > 0 && this.dueAt(due - 1) > nowMs) due--;
    return Math.min(due, this.count);
  }
}
