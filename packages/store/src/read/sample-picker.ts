/**
 * Copies the samples that a query needs out of decoded series. A graph with a step of five minutes needs one or two of the five to
 * twenty samples between two steps. Which ones depends only on the timestamps, so their indexes are computed once for all series of a
 * scrape.
 */
import { blockMs } from "../fragment/block.ts";
import { isHistogramPart } from "../sample/histogram-part.ts";
import { CellReducer } from "./cell-reducer.ts";
import type { SeriesRun } from "./columns.ts";
import type { RunSamples } from "./packed-runs.ts";
import { edgeFrom, type Reduction } from "./reduction.ts";
import { Slabs } from "./slabs.ts";

/** The samples of a run from index `from` up to, but not including, `to`. */
export interface SampleSpan {
  readonly from: number;
  readonly to: number;
  /** Whether the reduction applies to these samples. Otherwise all of them are copied. */
  readonly isReduced: boolean;
}

/** How to copy the runs that have the timestamps in `source` and the same spans. */
interface Plan {
  readonly source: Float64Array;
  readonly spans: readonly SampleSpan[];
  /** The number of samples in the spans. */
  readonly length: number;
  /** The entries that the reduction keeps. Undefined if it would save too little. */
  picked: { readonly timestampsMs: Float64Array; readonly skipped: Float64Array } | undefined;
  /** The timestamps of all samples in the spans, once a run has needed them. */
  timestampsMs: Float64Array | undefined;
}

/** If a reduction keeps more than this share of the samples, copying all of them is faster. */
const pickedShareMax = 2 / 3;

/** Applies the reductions `ends` and `counter`, which only select samples. It applies the others where cells are long enough to repay it. */
export class SamplePicker {
  readonly #reduction: Reduction | undefined;
  readonly #slabs = new Slabs();
  /** The indexes of the samples that the current plan keeps. */
  #indexes = new Int32Array(0);
  #plan: Plan | undefined;
  readonly #aggregator: CellReducer | undefined;
  #aggregated: RunSamples | undefined;

  /** @param reduction - without one, all samples are copied */
  constructor(reduction: Reduction | undefined) {
    this.#reduction = reduction?.keep === "ends" || reduction?.keep === "counter" ? reduction : undefined;
    const hasLongCells = reduction !== undefined && (reduction.stepMs || reduction.rangeMs) >= blockMs;
    if (hasLongCells && this.#reduction === undefined) this.#aggregator = new CellReducer(reduction);
  }

  /**
   * Returns a run in new memory. Consecutive runs that share their timestamps and `spans` also share the arrays of the result.
   * A counter with a reset and a series with a NaN, which may be a stale marker, may keep all their samples. The parts of
   * a histogram always do.
   *
   * @param run - must not be reduced already
   * @param spans - the parts to copy, in ascending order
   */
  pick({ series, timestampsMs, values }: SeriesRun, spans: readonly SampleSpan[]): SeriesRun {
    const aggregator = this.#aggregator;
    const isPart = isHistogramPart(series);
    if (aggregator !== undefined && !isPart) {
      for (const { from, to, isReduced } of spans) {
        if (isReduced) aggregator.addSamples(timestampsMs, values, from, to);
        else aggregator.addUnreduced(timestampsMs, values, from, to);
        aggregator.endCell();
      }
      this.#aggregated = aggregator.take(this.#slabs.allocate, this.#aggregated);
      return { series, ...this.#aggregated };
    }
    if (this.#plan?.source !== timestampsMs || this.#plan.spans !== spans)
      this.#plan = this.#planFor(timestampsMs, spans);
    const plan = this.#plan;
    const { picked } = plan;
    if (picked !== undefined && !isPart && this.#isReducible(values, plan.spans)) {
      const kept = this.#slabs.allocate(picked.timestampsMs.length);
      if (gather(values, this.#indexes, kept))
        return { series, timestampsMs: picked.timestampsMs, values: kept, skipped: picked.skipped };
    }
    plan.timestampsMs ??= this.#copy(timestampsMs, plan);
    return { series, timestampsMs: plan.timestampsMs, values: this.#copy(values, plan) };
  }

  /** Lets the picker overwrite the arrays of all runs that it has returned. */
  reuseMemory(): void {
    this.#plan = this.#aggregated = undefined;
    this.#slabs.reuse();
  }

  #isReducible(values: Float64Array, spans: readonly SampleSpan[]): boolean {
    const { keep, isLastOnly } = this.#reduction!;
    if (keep === "ends") return isLastOnly === true || !values.includes(Number.NaN);
    for (const { from, to } of spans) if (nextFall(values, from, to) < to) return false;
    return true;
  }

  #copy(numbers: Float64Array, { spans, length }: Plan): Float64Array {
    const all = this.#slabs.allocate(length);
    let at = 0;
    for (const { from, to } of spans) {
      // `set` copies the bits, and so preserves stale markers.
      all.set(to - from === numbers.length ? numbers : numbers.subarray(from, to), at);
      at += to - from;
    }
    return all;
  }

  #planFor(source: Float64Array, spans: readonly SampleSpan[]): Plan {
    let length = 0;
    for (const { from, to } of spans) length += to - from;
    const plan: Plan = { source, spans, length, picked: undefined, timestampsMs: undefined };
    const reduction = this.#reduction;
    if (reduction === undefined) return plan;
    if (length > this.#indexes.length) this.#indexes = new Int32Array(2 * length);
    const indexes = this.#indexes;
    const ends: number[] = [];
    let count = 0;
    for (const span of spans) {
      if (span.isReduced) count = addCells(source, span, reduction, indexes, count);
      else for (let i = span.from; i < span.to; i++) indexes[count++] = i;
      ends.push(count);
    }
    if (count > pickedShareMax * length) return plan;
    plan.picked = { timestampsMs: this.#slabs.allocate(count), skipped: this.#slabs.allocate(count) };
    gather(source, indexes, plan.picked.timestampsMs);
    for (let i = 0; i < spans.length; i++)
      countSkipped(indexes, i === 0 ? 0 : ends[i - 1]!, ends[i]!, spans[i]!.from, plan.picked.skipped);
    return plan;
  }
}

/** Appends the indexes of the first and last sample of each cell, or of the last one only. @returns the new number of indexes */
function addCells(
  timestampsMs: Float64Array,
  { from, to }: SampleSpan,
  reduction: Reduction,
  indexes: Int32Array,
  known: number,
): number {
  const needsFirst = reduction.isLastOnly !== true;
  let count = known;
  for (let start = from, end = from; start < to; start = end) {
    const edgeMs = edgeFrom(reduction, timestampsMs[end++]!);
    while (end < to && timestampsMs[end]! <= edgeMs) end++;
    if (needsFirst && end - start > 1) indexes[count++] = start;
    indexes[count++] = end - 1;
  }
  return count;
}

/** Counts the samples before each of the entries in [`start`, `end`), which belong to a span that begins at index `from`. */
function countSkipped(
  indexes: Int32Array,
  start: number,
  end: number,
  from: number,
  skipped: Float64Array,
): void {
  for (let i = start, next = from; i < end; i++) {
    skipped[i] = indexes[i]! - next;
    next = indexes[i]! + 1;
  }
}

/** Fills `target` with the numbers at some indexes. @returns false at a NaN, whose bits an assignment need not preserve */
function gather(numbers: Float64Array, indexes: Int32Array, target: Float64Array): boolean {
  for (let i = 0, { length } = target; i < length; i++) {
    const value = numbers[indexes[i]!]!;
    if (Number.isNaN(value)) return false;
    target[i] = value;
  }
  return true;
}

/** Returns the first index in [`from`, `to`) whose value is NaN or less than the one before it, or `to` if there is none. */
export function nextFall(values: Float64Array, from: number, to: number): number {
  if (from >= to) return to;
  // With a constant as the initial value, V8's mid-tier compiler would allocate a number in each iteration.
  let previous = values[from]!;
  for (let i = from | 0, end = to | 0; i < end; i = (i + 1) | 0) {
    const value = values[i]!;
    if (!(value >= previous)) return i;
    previous = value;
  }
  return to;
}
