/** The evaluation timestamps of a stepped query: start, start + step, … ≤ end (R34). */
export class Instants {
  readonly startMs: number;
  readonly stepMs: number;
  /** How many there are; at least 1. */
  readonly count: number;

  /** Whole milliseconds; `startMs` ≤ `endMs`, `stepMs` ≥ 1. */
  constructor(startMs: number, endMs: number, stepMs: number) {
    this.startMs = startMs;
    this.stepMs = stepMs;
    this.count = Math.floor((endMs - startMs) / stepMs) + 1;
  }

  get lastMs(): number {
    return this.at(this.count - 1);
  }

  at(index: number): number {
    return this.startMs + index * this.stepMs;
  }

  /** Returns the index of the first instant at or after `timestampMs`, whose window (instant − step, instant] contains it. */
  indexFor(timestampMs: number): number {
    return Math.max(0, Math.ceil((timestampMs - this.startMs) / this.stepMs));
  }
}
