import type { SeriesRun } from "@mon/store";
import { samplesIn } from "@mon/store/internal";
import { Cursor } from "./cursor.ts";

/** Samples of one series in order of time, as columns of equal length. */
export type SampleRun = Omit<SeriesRun, "series">;

/** The default lookback for the latest value of a series: five minutes, as in Prometheus. */
export const lookBackMs = 300_000;

/** A sliding window over the samples of a series in (`fromMs`, `toMs`] (R34). One instance serves all steps of a query. */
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

  /** The number of samples in the window, including those that a reduction omitted. */
  get count(): number {
    return samplesIn(this.#run, this.start, this.end);
  }

  /** Moves the end of the window forward to `toMs`, and returns whether the window contains samples. */
  moveTo(toMs: number): boolean {
    this.toMs = toMs;
    this.start = this.#starts.firstAfter(toMs - this.rangeMs);
    this.end = this.#ends.firstAfter(toMs);
    return this.start < this.end;
  }
}
