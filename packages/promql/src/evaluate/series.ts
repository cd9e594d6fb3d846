import type { Budget } from "../budget.ts";
import { PromqlError } from "../errors.ts";
import type { Histogram, HistogramSample } from "../histogram/histogram.ts";
import { type HistogramRun, histogramRuns, runBytes } from "../histogram/run.ts";
import type { Labels } from "../labels.ts";
import { type Grid, instantAt, stepAt } from "./grid.ts";

/** A series with an optional value at each step of a grid. The code that receives it owns it and may modify it. */
export interface SteppedSeries {
  labels: Labels;
  readonly values: Float64Array;
  /** 1 where there is a value, else 0. */
  readonly present: Uint8Array;
  /** There is no value before this step, so loops can skip the time before the series began. */
  firstStep: number;
  /** Undefined for a series of floats, so that operators choose their loop once for each series. */
  histograms: SteppedHistograms | undefined;
  /** The memory that the budget holds for the series, without its histograms. */
  bytes: number;
}

interface SteppedHistograms {
  /** The histogram at each step. It is valid only where `present` is 1, and `values` is NaN there. */
  readonly steps: (Histogram | undefined)[];
  /** The memory that the budget holds for them. */
  bytes: number;
}

/** A float or a native histogram. */
export type Value = number | Histogram;

/** The most series that one query keeps for reuse. It is more than a batch of series that are long enough to be worth it. */
const sparesMax = 512;
/** The series of each query whose arrays may be used again. */
const spares = new WeakMap<Budget, SteppedSeries[]>();

/** The approximate memory of a series without its labels and values, which is mostly the objects of its arrays. */
export const seriesBytes = 384;

/** The cost of building and looking up the key of a label set, in sample visits. */
export const workPerKey = 256;

/** Returns the memory that {@link emptySeries} and {@link putValue} have counted for some series. */
export function bytesOf(series: readonly SteppedSeries[]): number {
  let total = 0;
  for (const { bytes, histograms } of series) total += bytes + (histograms?.bytes ?? 0);
  return total;
}

/** Returns a series without values. Its arrays are pooled, so a result must copy them. */
export function emptySeries(labels: Labels, count: number, budget: Budget, firstStep = 0): SteppedSeries {
  budget.takeSamples(count);
  const bytes = seriesBytes + labels.byteSize + 9 * count;
  budget.hold(bytes);
  const spare = spares.get(budget)?.pop();
  if (spare?.values.length === count)
    return {
      labels,
      values: spare.values.fill(0, spare.firstStep),
      present: spare.present.fill(0, spare.firstStep),
      firstStep,
      histograms: undefined,
      bytes,
    };
  return {
    labels,
    values: budget.arrays.floats(count),
    present: budget.arrays.bytes(count),
    firstStep,
    histograms: undefined,
    bytes,
  };
}

/** Gives up the ownership of series, so that {@link emptySeries} can reuse their memory while it is in the processor's cache. */
export function recycle(series: readonly SteppedSeries[], budget: Budget): void {
  budget.release(bytesOf(series));
  spares.set(budget, series.slice(0, sparesMax));
}

/** Sets the value at a step and marks it as present. */
export function put({ values, present }: SteppedSeries, index: number, value: number): void {
  values[index] = value;
  present[index] = 1;
}

/** Puts samples whose timestamps are steps of the grid. */
export function putSamples(
  series: SteppedSeries,
  grid: Grid,
  timestampsMs: Float64Array,
  values: Float64Array,
): void {
  if (values.length === grid.count) {
    series.values.set(values);
    series.present.fill(1);
  } else for (let i = 0; i < values.length; i++) put(series, stepAt(grid, timestampsMs[i]!), values[i]!);
}

/** Like {@link put}, but for a series that may have histograms. Undefined removes the value. */
export function putValue(
  series: SteppedSeries,
  index: number,
  value: Value | undefined,
  budget: Budget,
): void {
  if (value === undefined) series.present[index] = 0;
  else put(series, index, typeof value === "number" ? value : Number.NaN);
  const histogram = typeof value === "object" ? value : undefined;
  if (series.histograms === undefined) {
    if (histogram === undefined) return;
    const { length } = series.present;
    budget.hold(8 * length);
    series.histograms = { steps: new Array(length), bytes: 8 * length };
  }
  const { histograms } = series;
  if (histogram !== undefined) budget.takeSamples(1 + (histogram.buckets.length >> 1));
  const addedBytes = histogramBytes(histogram) - histogramBytes(histograms.steps[index]);
  if (addedBytes > 0) budget.hold(addedBytes);
  else budget.release(-addedBytes);
  histograms.bytes += addedBytes;
  histograms.steps[index] = histogram;
}

function histogramBytes(histogram: Histogram | undefined): number {
  return histogram === undefined ? 0 : 168 + 8 * histogram.buckets.length;
}

/** Returns the value at a step where the series has one. */
export function valueAt({ values, histograms }: SteppedSeries, index: number): Value {
  return histograms?.steps[index] ?? values[index]!;
}

/** Returns the cost of one pass over a series, in sample visits. */
export function workOf({ values, histograms }: SteppedSeries): number {
  return values.length + (histograms === undefined ? 0 : histograms.bytes / 8);
}

/** Leaves only the floats of a series. Returns whether it had a histogram. */
export function dropHistograms(series: SteppedSeries, budget: Budget): boolean {
  const { histograms, present } = series;
  if (histograms === undefined) return false;
  let hadAny = false;
  for (let i = series.firstStep; i < present.length; i++) {
    if (histograms.steps[i] === undefined || present[i] === 0) continue;
    present[i] = 0;
    hadAny = true;
  }
  budget.release(histograms.bytes);
  series.histograms = undefined;
  return hadAny;
}

/** Moves the histograms of a series, if it has any, into runs. The budget holds their `runBytes`. */
export function takeRuns(series: SteppedSeries, grid: Grid, budget: Budget): HistogramRun[] | undefined {
  if (series.histograms === undefined) return undefined;
  const samples: HistogramSample[] = [];
  for (const [i, histogram] of series.histograms.steps.entries())
    if (histogram !== undefined && series.present[i] === 1)
      samples.push({ timestampMs: instantAt(grid, i), histogram });
  if (!dropHistograms(series, budget)) return undefined;
  const runs = histogramRuns(samples);
  budget.hold(runBytes(runs));
  return runs;
}

/** Sets `present` to 1 at every step where the series has a value. */
export function markPresent(present: Uint8Array, { present: added, firstStep }: SteppedSeries): void {
  // The native search is much faster than the loop, and most calls have nothing left to set.
  const first = present.indexOf(0, firstStep);
  if (first >= 0) for (let i = first; i < present.length; i++) present[i]! |= added[i]!;
}

/** Returns whether the series has a value at any step. */
export function hasValues({ present, firstStep }: SteppedSeries): boolean {
  return present.includes(1, firstStep);
}

/** Gathers the series that have values, and recycles the others. */
export async function gather(
  batches: AsyncIterable<readonly SteppedSeries[]>,
  budget: Budget,
): Promise<SteppedSeries[]> {
  const series: SteppedSeries[] = [];
  for await (const batch of batches) {
    const empty: SteppedSeries[] = [];
    for (const one of batch) (hasValues(one) ? series : empty).push(one);
    recycle(empty, budget);
  }
  return series;
}

/**
 * Merges series with equal labels, which can result from dropping the metric name or another label.
 *
 * @throws {PromqlError} PROMQL_FAILED when two of them have a value at the same step
 */
export async function joinEqual(series: readonly SteppedSeries[], budget: Budget): Promise<SteppedSeries[]> {
  const joined = new Map<string, SteppedSeries>();
  for (const one of series) {
    const { key } = one.labels;
    // The labels keep their key.
    budget.hold(key.length);
    one.bytes += key.length;
    const other = joined.get(key);
    if (other === undefined) joined.set(key, one);
    else addValues(other, one, budget);
    if (budget.shouldYield(workPerKey + key.length)) await budget.yield();
  }
  return [...joined.values()];
}

function addValues(target: SteppedSeries, added: SteppedSeries, budget: Budget): void {
  const { labels, values, present, firstStep } = added;
  const hasHistograms = (target.histograms ?? added.histograms) !== undefined;
  target.firstStep = Math.min(target.firstStep, firstStep);
  for (let i = firstStep; i < present.length; i++) {
    if (present[i] === 0) continue;
    if (target.present[i] === 1) {
      throw new PromqlError(
        "PROMQL_FAILED",
        `vector cannot contain metrics with the same labelset: several series are ${labels} once their name or a label is dropped`,
      );
    }
    if (hasHistograms) putValue(target, i, valueAt(added, i), budget);
    else put(target, i, values[i]!);
  }
}
