import { type SeriesRun, samplesIn } from "@mon/store";
import { Cursor } from "./cursor.ts";

/** Samples of one series in order of time, as columns of equal length. */
export type SampleRun = Omit<SeriesRun, "series">;

/** How far back a last value is looked for: five minutes, as in Prometheus. */
export const lookBackMs = 300_000;

/** The samples of a series after `fromMs`, up to `toMs` (R34). One window moves over all instants of a query. */
export class Window {
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  readonly rangeMs: number;
  /** The index of the first sample. */
  start = 0;
  /** The index after the last sample. */
  end = 0;
  toMs: number = Number.NaN;
  readonly #run: SampleRun;
  readonly #starts: Cursor;
  readonly #ends: Cursor;

  constructor(run: SampleRun, rangeMs: number) {
    this.timestampsMs = run.timestampsMs;
    this.values = run.values;
    this.rangeMs = rangeMs;
    this.#run = run;
    this.#starts = new Cursor(run.timestampsMs);
    this.#ends = new Cursor(run.timestampsMs);
  }

  get fromMs(): number {
    return this.toMs - this.rangeMs;
  }

  /** How many samples it has: more than its entries, after a reduction. */
  get count(): number {
    return samplesIn(this.#run, this.start, this.end);
  }

  /** Moves its end forward to an instant. @returns whether it has samples there */
  moveTo(toMs: number): boolean {
    this.toMs = toMs;
    this.start = this.#starts.firstAfter(toMs - this.rangeMs);
    this.end = this.#ends.firstAfter(toMs);
    return this.start < this.end;
  }
}
