import type { Labels, QueryRange, SeriesValues } from "@mon/promql";
import { quantile } from "../changes/quantile.ts";

export type Statistics = Readonly<Record<"last" | "min" | "mean" | "max", number>>;

/** Reduces the values of a series to one for each step of a chart, so that peaks and dips remain. */
export class Peaks {
  readonly #labels: Labels;
  readonly #range: QueryRange;
  /** One entry for each step. `#lasts` is NaN for a step without a finite value. */
  readonly #lows: Float64Array;
  readonly #highs: Float64Array;
  readonly #lasts: Float64Array;
  #sum = 0;
  #count = 0;

  constructor(labels: Labels, range: QueryRange) {
    this.#labels = labels;
    this.#range = range;
    const length = this.#stepAt(range.endMs) + 1;
    this.#lows = new Float64Array(length).fill(Number.POSITIVE_INFINITY);
    this.#highs = new Float64Array(length).fill(Number.NEGATIVE_INFINITY);
    this.#lasts = new Float64Array(length).fill(Number.NaN);
  }

  get bytes(): number {
    return 3 * this.#lasts.byteLength;
  }

  /** Adds values. A step includes its end, and the value that was added to it last counts as the value at its end. */
  add({ timestampsMs, values }: SeriesValues): void {
    for (let i = 0; i < values.length; i++) {
      const value = values[i]!;
      if (!Number.isFinite(value)) continue;
      const step = this.#stepAt(timestampsMs[i]!);
      this.#lows[step] = Math.min(this.#lows[step]!, value);
      this.#highs[step] = Math.max(this.#highs[step]!, value);
      this.#lasts[step] = value;
      this.#sum += value;
      this.#count++;
    }
  }

  /**
   * A step in which the series only moves from the previous value to its last one keeps that value, so that a trend stays smooth. Any
   * other step keeps the extreme that is further from the series' median. A series without finite values has a single NaN.
   */
  series(): SeriesValues {
    const { startMs, endMs, stepMs } = this.#range;
    if (this.#count === 0)
      return {
        labels: this.#labels,
        timestampsMs: Float64Array.of(endMs),
        values: Float64Array.of(Number.NaN),
      };
    const steps = [...this.#lasts.keys()].filter((step) => !Number.isNaN(this.#lasts[step]));
    const median = quantile(this.#lasts.filter(Number.isFinite), steps.length, 0.5);
    const valueAt = (step: number): number => {
      const [low, high, last] = [this.#lows[step]!, this.#highs[step]!, this.#lasts[step]!];
      const previous = this.#lasts[step - 1] ?? Number.NaN;
      if (low >= Math.min(previous, last) && high <= Math.max(previous, last)) return last;
      return high - median >= median - low ? high : low;
    };
    return {
      labels: this.#labels,
      timestampsMs: Float64Array.from(steps, (step) => Math.min(endMs, startMs + step * stepMs)),
      values: Float64Array.from(steps, valueAt),
    };
  }

  statistics(): Statistics | undefined {
    if (this.#count === 0) return undefined;
    return {
      last: this.#lasts.findLast(Number.isFinite)!,
      min: Math.min(...this.#lows),
      mean: this.#sum / this.#count,
      max: Math.max(...this.#highs),
    };
  }

  #stepAt(timeMs: number): number {
    return Math.max(0, Math.ceil((timeMs - this.#range.startMs) / this.#range.stepMs));
  }
}
