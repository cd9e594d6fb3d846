import { type RunSamples, wordsOf } from "@mon/store/internal";

/** Copies the floats of a series, except those that have the timestamp of one of its histograms. */
export function withoutTimestamps(
  { timestampsMs, values, skipped }: RunSamples,
  histograms: readonly Pick<RunSamples, "timestampsMs">[],
): RunSamples {
  const free = new Set(timestampsMs);
  for (const run of histograms) for (const timestampMs of run.timestampsMs) free.delete(timestampMs);
  const isFree = (_: number, index: number): boolean => free.has(timestampsMs[index]!);
  return {
    timestampsMs: timestampsMs.filter(isFree),
    values: new Float64Array(wordsOf(values).filter((word, i) => isFree(word, i >> 1)).buffer),
    skipped: skipped?.filter(isFree),
  };
}
