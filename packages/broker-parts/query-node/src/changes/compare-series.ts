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
  /** Whether each metric is a counter, by name. */
  readonly counters: ReadonlyMap<string, boolean>;
  /**
   * The estimated number of series, if they have not been surveyed. The comparison then ends early at an unknown metric, or as soon as
   * that many series like those so far would exceed `samplesMax`.
   */
  readonly expectedSeries?: number | undefined;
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
/** This share of `samplesMax` is read before the samples of all series are projected. */
const projectedFromShare = 1 / 20;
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
  const isAbandoned = value.isCutShort && input.expectedSeries !== undefined;
  if (isAbandoned || hasBaseline || !input.mayShorten || dataMs < earlyBaseline.dataMsMin) return { value };
  const baselineMs = earlyBaseline.msMin * Math.ceil((earlyBaseline.share * dataMs) / earlyBaseline.msMin);
  const periods = { baselineStartMs: firstMs, startMs: firstMs + baselineMs, endMs };
  if (periods.startMs <= input.periods.startMs) return { value };
  return { value: (await compareIn({ ...input, periods }, context)).value };
}

async function compareIn(
  { matchers, periods, limits, counters, samplesMax, expectedSeries }: CompareInput,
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
  let isCutShort = false;
  reading: for await (const batch of source.select(read)) {
    for (const series of batch) {
      samples += series.values.length;
      const isCounter = counters.get(series.labels.get("__name__"));
      isCutShort = samples > samplesMax;
      if (expectedSeries !== undefined) {
        const projected = (samples * expectedSeries) / (comparison.counts.examined + 1);
        isCutShort ||=
          isCounter === undefined || (samples > projectedFromShare * samplesMax && projected > samplesMax);
      }
      if (isCutShort) break reading;
      comparison.add(series, isCounter ?? false);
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
    value: { response, periods, counts: comparison.counts, isCutShort },
  };
}
