import { PromqlError } from "../errors.ts";
import type { Labels } from "../labels.ts";
import type { Aggregation } from "../syntax/expression.ts";
import { Sums } from "../window/sums.ts";
import type { AggregationContext } from "./aggregate.ts";
import { aggregationGrouper } from "./grouper.ts";
import { emptySeries, put, recycle, type SteppedSeries, workOf } from "./series.ts";

interface Group {
  readonly labels: Labels;
  readonly sums: Sums;
  readonly counts: Float64Array;
}

const groupBytesPerStep = 24;

/**
 * Returns series that have the same `sum` or `avg` as the given ones. The floats of a group become two series, their sum and its
 * rounding error, so that dividing a query costs no precision. For `avg`, `context.weights` receives the numbers of their terms.
 *
 * Series with histograms are returned unchanged, because whether a step has a result depends on all series of its group.
 *
 * @throws {PromqlError} PROMQL_FAILED if a sum overflows, because the complete result may still be finite
 */
export async function partialSums(
  { operator, grouping }: Aggregation,
  batches: AsyncIterable<readonly SteppedSeries[]>,
  { count, budget, weights }: AggregationContext,
): Promise<SteppedSeries[]> {
  const grouper = aggregationGrouper(grouping);
  const groups = new Map<string, Group>();
  const results: SteppedSeries[] = [];
  for await (const batch of batches) {
    const floats: SteppedSeries[] = [];
    for (const series of batch) (series.histograms === undefined ? floats : results).push(series);
    for (const series of floats) {
      const key = grouper.keyOf(series.labels);
      let group = groups.get(key);
      if (group === undefined) {
        const labels = grouper.labelsOf(series.labels);
        budget.hold(groupBytesPerStep * count + labels.byteSize + key.length);
        group = { labels, sums: new Sums(count, budget.arrays), counts: budget.arrays.floats(count) };
        groups.set(key, group);
      }
      addSeries(group, series);
      if (budget.shouldYield(workOf(series))) await budget.yield();
    }
    recycle(floats, budget);
  }
  for (const group of groups.values()) {
    const { labels, counts } = group;
    const [total, error] = [emptySeries(labels, count, budget), emptySeries(labels, count, budget)];
    const hasError = putTerms(group, total, error);
    if (operator === "avg") weights.set(total, counts).set(error, budget.arrays.floats(count));
    results.push(total);
    if (hasError) results.push(error);
    if (budget.shouldYield(4 * count)) await budget.yield();
  }
  return results;
}

/** @returns whether any step has a rounding error */
function putTerms({ sums, counts }: Group, total: SteppedSeries, error: SteppedSeries): boolean {
  let hasError = false;
  for (let i = 0; i < counts.length; i++) {
    if (counts[i] === 0) continue;
    const terms = sums.termsOf(i);
    put(total, i, terms[0]);
    put(error, i, terms[1]);
    hasError ||= terms[1] !== 0;
  }
  return hasError;
}

function addSeries({ sums, counts }: Group, { values, present, firstStep }: SteppedSeries): void {
  for (let i = firstStep; i < present.length; i++) counts[i]! += present[i]!;
  for (let i = sums.addWhileFinite(values, present, firstStep); i < present.length; i++) {
    if (present[i] === 0) continue;
    if (Number.isFinite(values[i]) && Number.isFinite(sums.at(i)) && sums.overflowsWith(i, values[i]!))
      throw new PromqlError("PROMQL_FAILED", "a partial sum overflows");
    sums.add(i, values[i]!);
  }
}
