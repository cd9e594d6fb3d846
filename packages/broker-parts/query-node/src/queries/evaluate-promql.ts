import { Labels, type QueryResult, type SeriesValues, type VectorSample } from "@mon/promql";
import { histogramAt, histogramRuns } from "@mon/promql/histograms";
import type { QueryNotes } from "@mon/promql/internal";
import { runBytes } from "@mon/promql/internal";
import { continueRange } from "../results/known-range.ts";
import { resultText } from "../results/result-text.ts";
import { splitInstantQuery, splitRangeQuery } from "./split-query.ts";
import {
  type PromqlInput,
  resultBytes,
  type SeriesInput,
  type TaskContext,
  type TaskResult,
} from "./task.ts";

export interface JsonInput extends PromqlInput {
  /** The maximum number of series in the response. */
  readonly limit: number;
  readonly lookBackMs: number | undefined;
  /** The number of leading steps that are taken from the cached series. */
  readonly cachedSteps: number;
  /** The series are returned too if the cache can take them: if they have no annotations, and need at most this much memory. */
  readonly cacheBytesMax: number;
}

export interface PromqlSummary extends QueryNotes {
  readonly type: QueryResult["type"];
  readonly seriesCount: number;
}

/** Evaluates a query, and formats the `data` of Prometheus's API. */
export async function evaluateToJson(
  { query, at, limit, lookBackMs, cachedSteps, cacheBytesMax }: JsonInput,
  context: TaskContext,
): Promise<TaskResult<PromqlSummary>> {
  const result =
    typeof at === "number"
      ? await splitInstantQuery({ query, at, lookBackMs }, context)
      : await continueRange(at, { series: context.cached, steps: cachedSteps }, (rest) =>
          splitRangeQuery({ query, at: rest, lookBackMs }, context),
        );
  const value = heldSummaryOf(result, context);
  const isCacheable =
    result.type === "matrix" &&
    value.warnings.length + value.infos.length === 0 &&
    resultBytes(result.series) <= cacheBytesMax;
  const body = resultText(result, typeof at === "number" ? at : at.endMs, limit);
  return { value, series: isCacheable ? result.series : undefined, body };
}

/** Evaluates a query. The result of an instant query has one sample for each series, and a scalar is a series without labels. */
export async function evaluateToSeries(
  input: SeriesInput,
  context: TaskContext,
): Promise<TaskResult<PromqlSummary>> {
  const { at } = input;
  if (typeof at !== "number") {
    const result = await splitRangeQuery({ ...input, at }, context);
    return { value: heldSummaryOf(result, context), series: result.series };
  }
  const result = await splitInstantQuery({ ...input, at }, context);
  return { value: heldSummaryOf(result, context), series: instantSeries(result, at) };
}

function instantSeries(result: QueryResult, atMs: number): SeriesValues[] {
  const timestampsMs = Float64Array.of(atMs);
  const none = new Float64Array(0);
  if (result.type === "scalar")
    return [{ labels: Labels.empty, timestampsMs, values: Float64Array.of(result.value) }];
  return (result.type === "vector" ? result.samples : []).map(({ labels, value, histogram }) =>
    histogram === undefined
      ? { labels, timestampsMs, values: Float64Array.of(value) }
      : {
          labels,
          timestampsMs: none,
          values: none,
          histograms: histogramRuns([{ timestampMs: atMs, histogram }]),
        },
  );
}

/** Returns the only sample of a series that {@link evaluateToSeries} has returned for an instant query. */
export function instantSample({ labels, values, histograms }: SeriesValues): VectorSample {
  return histograms === undefined
    ? { labels, value: values[0]! }
    : { labels, value: Number.NaN, histogram: histogramAt(histograms[0]!, 0) };
}

/** The approximate memory of a series without its labels and values. */
const seriesBytes = 192;

/** Summarises a result, and counts its memory, which the query holds until its response is sent. */
function heldSummaryOf(result: QueryResult, { options }: TaskContext): PromqlSummary {
  const { type, warnings, infos, samplesUsed } = result;
  const series = result.type === "matrix" ? result.series : [];
  const seriesCount = result.type === "vector" ? result.samples.length : series.length;
  options.memory.hold(
    series.reduce(
      (bytes, { labels, values, histograms }) =>
        bytes + labels.byteSize + values.byteLength + runBytes(histograms),
      seriesBytes * seriesCount,
    ),
  );
  if (result.type === "vector")
    options.memory.hold(
      result.samples.reduce(
        (bytes, { labels, histogram }) => bytes + labels.byteSize + 8 * (histogram?.buckets.length ?? 0),
        0,
      ),
    );
  return { type, warnings, infos, samplesUsed, seriesCount };
}
