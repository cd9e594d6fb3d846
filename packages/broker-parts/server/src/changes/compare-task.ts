import type { LabelMatcher } from "@mon/promql";
import type { TaskContext, TaskResult } from "../queries/task.ts";
import { type ChangesResponse, rankedResponse } from "./change-response.ts";
import { Comparison } from "./comparison.ts";
import type { Periods } from "./profile.ts";

export interface CompareInput {
  readonly matchers: readonly LabelMatcher[];
  readonly periods: Periods;
  readonly limits: { readonly groups: number; readonly series: number };
  /** The names of the metrics that are counters. */
  readonly counters: ReadonlySet<string>;
  /** The comparison ends early after this many samples. */
  readonly samplesMax: number;
}

export interface Compared {
  readonly response: ChangesResponse;
  readonly counts: Comparison["counts"];
  readonly isCutShort: boolean;
}

/** The number of samples that are examined before yielding to the event loop. */
const workPerTurn = 200_000;
/** The fixed cost of examining a series, expressed in samples. */
const workPerSeries = 1_000;

/** Reads the selected series, and ranks their changes. */
export async function compareSeries(
  { matchers, periods, limits, counters, samplesMax }: CompareInput,
  { source, options: { signal, memory, breathe } }: TaskContext,
): Promise<TaskResult<Compared>> {
  const read = {
    matchers,
    afterMs: periods.baselineStartMs - 1,
    untilMs: periods.endMs,
    lastOnly: false,
    floatsOnly: true,
    signal,
    memory,
  };
  const comparison = new Comparison(periods, limits.series);
  let samples = 0;
  let work = 0;
  reading: for await (const batch of source.select(read)) {
    for (const series of batch) {
      samples += series.values.length;
      if (samples > samplesMax) break reading;
      comparison.add(series, counters.has(series.labels.get("__name__")));
      work += workPerSeries + series.values.length;
      if (work < workPerTurn) continue;
      work = 0;
      await breathe();
      signal.throwIfAborted();
    }
  }
  const response = rankedResponse(comparison, limits.groups);
  return { value: { response, counts: comparison.counts, isCutShort: samples > samplesMax } };
}
