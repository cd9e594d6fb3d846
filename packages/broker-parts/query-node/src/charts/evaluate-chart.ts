import { Labels, PromqlError, type QueryRange } from "@mon/promql";
import type { QueryNotes } from "@mon/promql/internal";
import { lookBackMs as defaultLookBackMs, expandIntervals } from "@mon/promql/internal";
import { evaluateToSeries } from "../queries/evaluate-promql.ts";
import { splitRangeQuery } from "../queries/split-query.ts";
import type { PromqlInput, TaskContext, TaskResult } from "../queries/task.ts";
import { Peaks, type Statistics } from "./peaks.ts";
import { withPercentiles } from "./percentile-series.ts";
import { withRangesByHost } from "./rate-ranges.ts";
import { type Sampling, samplingOf, withoutEmptyReads } from "./sampling.ts";
import { isPerStep, withTwoSamples } from "./step-ranges.ts";
import { widen } from "./widen.ts";

/** In `query`, placeholders replace the variables. */
export interface ChartInput extends PromqlInput {
  /** The query with its variables. */
  readonly template: string;
  readonly rangeMs: number;
  readonly keepsPeaks: boolean;
}

export interface ChartSummary extends Pick<QueryNotes, "warnings" | "infos"> {
  /** The fields of `mon.v1.Sampling`. */
  readonly sampling?: {
    readonly query: string;
    readonly selectors: string[];
    readonly intervalMs: number;
    readonly lastSampleMs: number;
    readonly hasPeaks: boolean;
  };
  /** One entry for each series, if the values are peaks. */
  readonly statistics?: readonly (Statistics | undefined)[];
}

/** Grafana's default scrape interval. */
const assumedIntervalMs = 15_000;
/** Limits the evaluations of a chart, their product with the selected series, and that product within subqueries. */
const workMax = { steps: 200_000, points: 2_000_000, subqueryPoints: 8_000_000 } as const;
const seriesPerTurn = 100;
const tooLargeWarning =
  "peaks between steps may be missing, because the query is too large to look for them: select fewer series or a shorter range";

/** Evaluates a query for a chart: with ranges that suit the sample interval of its series and, on request, with the peak of each step. */
export async function evaluateChart(
  input: ChartInput,
  context: TaskContext,
): Promise<TaskResult<ChartSummary>> {
  const { at, keepsPeaks } = input;
  const isInstant = typeof at === "number";
  const [startMs, endMs, stepMs] = isInstant ? [at, at, 0] : [at.startMs, at.endMs, at.stepMs];
  const whole = { startMs: startMs - stepMs, endMs, stepMs: Math.max(1, endMs - startMs + stepMs) };
  const sampling = await samplingOf(input.query, whole, context);
  const warnings: string[] = [];
  if (keepsPeaks && !isInstant) {
    try {
      return await evaluatePeaks(input, at, sampling, {
        ...context,
        source: withoutEmptyReads(context.source, sampling),
      });
    } catch (error) {
      // The unchanged query either succeeds, or fails with an error that refers to what the user wrote.
      if (!(error instanceof PromqlError) || context.options.signal.aborted) throw error;
      warnings.push(
        error.code === "PROMQL_TOO_LARGE"
          ? tooLargeWarning
          : `peaks between steps may be missing: ${error.message}`,
      );
    }
  }
  const query = expanded(input, stepMs, sampling.intervalMsMax);
  // The value of a table or a stat must agree with the end of the chart.
  const evaluated = isInstant
    ? withRangesByHost(query, (intervalMs) => expanded(input, stepMs, intervalMs), sampling, {
        stepMs,
        rangeMs: 0,
      })
    : query;
  const { value, series } = await evaluateToSeries(
    { query: evaluated, at, lookBackMs: lookBackOf(sampling) },
    context,
  );
  return {
    value: {
      ...value,
      warnings: [...warnings, ...value.warnings],
      sampling: described(sampling, query, false),
    },
    series,
  };
}

/** Evaluates the query several times in each step: at every sample if that is affordable, and otherwise with wider ranges. */
async function evaluatePeaks(
  input: ChartInput,
  range: QueryRange,
  sampling: Sampling,
  context: TaskContext,
): Promise<TaskResult<ChartSummary>> {
  const { signal, memory, breathe } = context.options;
  const { width, intervalMsMin, intervalMsMax: sampleIntervalMs, hasHistograms } = sampling;
  const { rangeMs } = input;
  const { endMs } = range;
  // The result of these functions would change with the times of the evaluations.
  const isBoundToRange = /\b(?:start|end|range|step)\s*\(/.test(input.query);
  const stepMs = isBoundToRange || isPerStep(input.template) ? range.stepMs : resolutionOf(range, sampling);
  const queryFor = (intervalMs: number): string => expanded(input, stepMs, intervalMs);
  const query = queryFor(sampleIntervalMs);
  const lookBackMs = lookBackOf(sampling);
  // The measurement can miss a short period of frequent samples, such as live data after an import.
  const coveredMs = Math.min(intervalMsMin, assumedIntervalMs);
  const subqueryStepMs = Math.max(coveredMs, (width * (rangeMs + stepMs)) / workMax.subqueryPoints);
  const warnings = new Set<string>();
  const onTooLarge = (): void => void warnings.add(tooLargeWarning);
  const widening = { stepMs, rangeMs, lookBackMs, subqueryStepMs, hasHistograms, onTooLarge };
  const widenedFor = (intervalMs: number): string[] =>
    stepMs > coveredMs && width > 0
      ? widen(queryFor(intervalMs), { ...widening, sampleIntervalMs: intervalMs })
      : [queryFor(intervalMs)];
  const unwidened = withRangesByHost(query, queryFor, sampling, widening);
  const queries = widenedFor(sampleIntervalMs).map((text) =>
    withRangesByHost(text, (intervalMs) => widenedFor(intervalMs)[0]!, sampling, widening),
  );
  const isWidened = queries[0] !== unwidened;

  const fine = { startMs: range.startMs - range.stepMs + stepMs, endMs, stepMs };
  const runs = queries.map((text) => ({ query: text, at: fine }));
  if (!isBoundToRange) {
    const at = { startMs: endMs, endMs, stepMs };
    if ((endMs - fine.startMs) % stepMs !== 0) runs.push(...queries.map((text) => ({ query: text, at })));
    // This gives each series its actual last value.
    if (isWidened) runs.push({ query: unwidened, at });
  }

  const byKey = new Map<string, Peaks>();
  let notes: QueryNotes | undefined;
  for (const run of runs) {
    const result = await splitRangeQuery({ ...run, lookBackMs }, context);
    notes ??= result;
    for (const [index, series] of (await withPercentiles(result.series, signal)).entries()) {
      const { labels } = series;
      const peaks = byKey.get(labels.key) ?? new Peaks(labels, range);
      if (!byKey.has(labels.key)) memory.hold(peaks.bytes);
      byKey.set(labels.key, peaks);
      peaks.add(series);
      if (index % seriesPerTurn === 0) await breathe();
    }
  }
  const lines = [];
  for (const peaks of byKey.values()) {
    lines.push({ series: peaks.series(), statistics: peaks.statistics() });
    if (lines.length % seriesPerTurn === 0) await breathe();
  }
  lines.sort((a, b) => Labels.compare(a.series.labels, b.series.labels));
  return {
    value: {
      warnings: [...warnings, ...notes!.warnings],
      infos: notes!.infos,
      sampling: described(sampling, query, isWidened || stepMs < range.stepMs),
      statistics: lines.map(({ statistics }) => statistics),
    },
    series: lines.map(({ series }) => series),
  };
}

/** Returns the time between evaluations: whole seconds that divide the step, and no more than the sample interval if affordable. */
function resolutionOf({ startMs, endMs, stepMs }: QueryRange, { width, intervalMsMin }: Sampling): number {
  const steps = (endMs - startMs) / stepMs + 1;
  const partsMax = Math.min(workMax.steps, workMax.points / width) / steps;
  let resolutionMs = stepMs;
  for (let parts = 2; parts <= partsMax && resolutionMs > intervalMsMin; parts++)
    if (stepMs % (1_000 * parts) === 0) resolutionMs = stepMs / parts;
  return resolutionMs;
}

function expanded({ template, rangeMs }: ChartInput, stepMs: number, intervalMs: number): string {
  const intervals = { stepMs, rangeMs, sampleIntervalMs: intervalMs || assumedIntervalMs };
  return expandIntervals(withTwoSamples(template, intervals), intervals);
}

/** Series that all report rarely keep their values until the next sample is overdue. Beside frequent ones, that would hide outages. */
function lookBackOf({ sharedIntervalMs, intervalMsMax }: Sampling): number {
  return Math.max(defaultLookBackMs, 1.25 * Math.min(sharedIntervalMs, intervalMsMax));
}

function described({ selectors, intervalMsMax, lastSampleMs }: Sampling, query: string, hasPeaks: boolean) {
  return { query, selectors, intervalMs: intervalMsMax, lastSampleMs, hasPeaks };
}
