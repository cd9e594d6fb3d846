/** A period counts as stalled if it takes this many times as long as it should. */
const lateFactor = 1.2;

/** Measures how long this process was stalled, from the delays of a periodic timer. */
export class StallMeter {
  readonly #periodMs: number;
  #tickedMs: number | undefined;
  #totalMs = 0;

  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  /** Call it once per period, with the time of a monotonic clock. */
  tick(nowMs: number): void {
    this.#totalMs = this.totalMs(nowMs);
    this.#tickedMs = nowMs;
  }

  /**
   * Returns the total duration of all stalls, including one that has ended since the last tick. A late period counts in full,
   * because the stall may have begun at its start.
   */
  totalMs(nowMs: number): number {
    const elapsedMs = nowMs - (this.#tickedMs ?? nowMs);
    return this.#totalMs + (elapsedMs > lateFactor * this.#periodMs ? elapsedMs : 0);
  }
}
