import { checksumPart } from "@mon/store/internal";
import { ResetHint } from "../histogram/histogram.ts";
import type { HistogramRun } from "../histogram/run.ts";
import { checksumsOf, type Parts, partNames, partPrefixes } from "./format.ts";

/** Returns the columns under which a run is stored, by the value of their reserved label. They may be the run's own arrays. */
export function splitIntoParts(run: HistogramRun): Parts {
  const { schema, zeroThreshold, customBounds, positiveIndexes, negativeIndexes } = run.layout;
  const rows = run.timestampsMs.length;
  const parts: Parts = new Map();
  const add = (name: string, column: Float64Array): void => {
    if (column.some((value) => !Object.is(value, 0))) parts.set(name, column);
  };
  const addConstant = (name: string, value: number): void => add(name, new Float64Array(rows).fill(value));
  add(partNames.count, run.counts);
  add(partNames.sum, run.sums);
  add(partNames.zeroCount, run.zeroCounts);
  // "No reset" refers to the sender's previous sample, which may have been rejected or deleted here.
  add(
    partNames.resetHint,
    Float64Array.from(run.resetHints, (hint) => (hint === ResetHint.noReset ? ResetHint.unknown : hint)),
  );
  addConstant(partNames.schema, schema);
  addConstant(partNames.zeroThreshold, zeroThreshold);
  addConstant(partNames.boundCount, customBounds.length);
  for (const [index, bound] of customBounds.entries()) addConstant(partPrefixes.bound + index, bound);
  let bucket = 0;
  for (const index of positiveIndexes) add(partPrefixes.positive + index, run.buckets[bucket++]!);
  for (const index of negativeIndexes) add(partPrefixes.negative + index, run.buckets[bucket++]!);
  return parts.set(checksumPart, new Float64Array(checksumsOf(parts, rows)));
}
