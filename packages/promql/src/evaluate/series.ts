import type { Budget } from "../budget.ts";
import { PromqlError } from "../errors.ts";
import type { Labels } from "../labels.ts";

/** A series with an optional value at each step of a grid. The code that receives it owns it and may modify it. */
export interface SteppedSeries {
  labels: Labels;
  readonly values: Float64Array;
  /** 1 where there is a value, else 0. */
  readonly present: Uint8Array;
  /** There is no value before this step, so loops can skip the time before the series began. */
  firstStep: number;
}

/** The most series that one query keeps for reuse. It is more than a batch of series that are long enough to be worth it. */
const sparesMax = 512;
/** The series of each query whose arrays may be used again. */
const spares = new WeakMap<Budget, SteppedSeries[]>();

/** The approximate memory of a series without its values: its labels with their key, and the objects of its arrays. */
export const seriesBytes = 640;

/** Returns the memory that {@link emptySeries} has counted for some series of one grid. */
export function bytesOf(series: readonly SteppedSeries[]): number {
  return series.length === 0 ? 0 : series.length * steppedBytes(series[0]!.values.length);
}

function steppedBytes(count: number): number {
  return seriesBytes + 9 * count;
}

/** Returns a series without values. Its arrays are pooled, so a result must copy them. */
export function emptySeries(labels: Labels, count: number, budget: Budget, firstStep = 0): SteppedSeries {
  budget.takeSamples(count);
  budget.hold(steppedBytes(count));
  const spare = spares.get(budget)?.pop();
  if (spare?.values.length === count)
    return {
      labels,
      values: spare.values.fill(0, spare.firstStep),
      present: spare.present.fill(0, spare.firstStep),
      firstStep,
    };
  return { labels, values: budget.arrays.floats(count), present: budget.arrays.bytes(count), firstStep };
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
export function joinEqual(series: readonly SteppedSeries[]): SteppedSeries[] {
  const joined = new Map<string, SteppedSeries>();
  for (const one of series) {
    const other = joined.get(one.labels.key);
    if (other === undefined) joined.set(one.labels.key, one);
    else addValues(other, one);
  }
  return [...joined.values()];
}

function addValues(target: SteppedSeries, { labels, values, present, firstStep }: SteppedSeries): void {
  target.firstStep = Math.min(target.firstStep, firstStep);
  for (let i = firstStep; i < present.length; i++) {
    if (present[i] === 0) continue;
    if (target.present[i] === 1) {
      throw new PromqlError(
        "PROMQL_FAILED",
        `vector cannot contain metrics with the same labelset: several series are ${labels} once their name or a label is dropped`,
      );
    }
    put(target, i, values[i]!);
  }
}
