import type { LabelMatcher } from "@mon/promql";
import type { TaskContext, TaskResult } from "../queries/task.ts";
import { type ChangesResponse, rankedResponse } from "./change-response.ts";
import { Comparison } from "./comparison.ts";
import type { Periods } from "./profile.ts";

export interface CompareInput {
  readonly matchers: readonly LabelMatcher[];
  readonly periods: Periods;
  /** Whether the window may start later if the data begins too late for a baseline. */
  readonly mayShorten: boolean;
  readonly limits: { readonly groups: number; readonly series: number };
  /** The names of the metrics that are counters. */
  readonly counters: ReadonlySet<string>;
  /** The comparison ends early after this many samples. */
  readonly samplesMax: number;
}

export interface Compared {
  readonly response: ChangesResponse;
  readonly counts: Comparison["counts"];
  /** The periods that were compared. */
  readonly periods: Periods;
  readonly isCutShort: boolean;
}

/** The number of samples that are examined before yielding to the event loop. */
const workPerTurn = 200_000;
/** The fixed cost of examining a series, expressed in samples. */
const workPerSeries = 1_000;
/** A baseline that is taken from the start of the data has this share of it, and needs data of at least `dataMsMin`. */
const earlyBaseline = { share: 1 / 12, msMin: 3_600_000, dataMsMin: 10_800_000 } as const;

/** Reads the selected series, and ranks their changes. If the window includes the start of all data, that start is the baseline. */
export async function compareSeries(
  input: CompareInput,
  context: TaskContext,
): Promise<TaskResult<Compared>> {
  const { comparison, value } = await compareIn(input, context);
  const { hasBaseline, firstMs } = comparison;
  const { endMs } = input.periods;
  const dataMs = endMs - firstMs;
  if (hasBaseline || !input.mayShorten || dataMs < earlyBaseline.dataMsMin) return { value };
  const baselineMs = earlyBaseline.msMin * Math.ceil((earlyBaseline.share * dataMs) / earlyBaseline.msMin);
  const periods = { baselineStartMs: firstMs, startMs: firstMs + baselineMs, endMs };
  if (periods.startMs <= input.periods.startMs) return { value };
  return { value: (await compareIn({ ...input, periods }, context)).value };
}

async function compareIn(
  { matchers, periods, limits, counters, samplesMax }: CompareInput,
  { source, options: { signal, memory, breathe } }: TaskContext,
): Promise<{ readonly comparison: Comparison; readonly value: Compared }> {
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
  return {
    comparison,
    value: { response, periods, counts: comparison.counts, isCutShort: samples > samplesMax },
  };
}
