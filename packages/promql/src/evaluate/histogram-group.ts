import type { Budget } from "../budget.ts";
import { HistogramSum } from "../histogram/sum.ts";
import type { HistogramNotes } from "./histogram-notes.ts";
import { putValue, type SteppedSeries } from "./series.ts";

/** The native histograms in one group of `sum` or `avg`. */
export class HistogramGroup {
  readonly #sums: (HistogramSum | undefined)[];
  readonly #isMean: boolean;
  readonly #budget: Budget;
  readonly #notes: HistogramNotes;

  constructor(count: number, isMean: boolean, budget: Budget, notes: HistogramNotes) {
    budget.hold(8 * count);
    this.#sums = new Array(count);
    this.#isMean = isMean;
    this.#budget = budget;
    this.#notes = notes;
  }

  /** Adds the histograms of a series, and removes them from it. */
  take({ histograms, present, firstStep }: SteppedSeries): void {
    let addedBytes = 0;
    for (let i = firstStep; i < present.length; i++) {
      const histogram = histograms?.steps[i];
      if (histogram === undefined || present[i] === 0) continue;
      present[i] = 0;
      addedBytes -= this.#sums[i]?.bytes ?? 0;
      const sum = this.#sums[i] ?? new HistogramSum(histogram.layout, this.#isMean);
      this.#sums[i] = sum;
      sum.add(histogram);
      addedBytes += sum.bytes;
    }
    if (addedBytes > 0) this.#budget.hold(addedBytes);
  }

  /** Adds the results to those of the group's floats. A step that has both kinds has no result. */
  finish(result: SteppedSeries): void {
    for (const [i, sum] of this.#sums.entries()) {
      if (sum === undefined) continue;
      const value = result.present[i] === 1 ? this.#notes.mixedInAggregation() : this.#notes.resultOf(sum);
      putValue(result, i, value, this.#budget);
    }
  }
}
