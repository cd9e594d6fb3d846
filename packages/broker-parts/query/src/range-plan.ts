import {
  type Aggregation,
  aggregationFunctions,
  aggregations,
  lookBackMs,
  type WindowFunction,
} from "@mon/promql/internal";
import type { SeriesSelector, TimeRange } from "@mon/store";
import type { Reduction } from "@mon/store/internal";
import { invalidField } from "./errors.ts";
import { Instants } from "./instants.ts";
import type { QueryLimits } from "./limits.ts";
import { conditionsOf, type Selection } from "./selection.ts";
import { SeriesEvaluator } from "./series-evaluator.ts";

/** Values of series over a range of time. Times are whole milliseconds since the Unix epoch. */
export interface RangeRequest extends Selection {
  /** The start of the range, inclusive. */
  readonly startMs: number;
  /** The end of the range, inclusive. */
  readonly endMs: number;
  /**
   * The interval between values. They are at start, start + step, … ≤ end, and the window of a value at t is (t − step, t]. 0
   * returns the raw samples from start to end.
   */
  readonly stepMs: number;
  /** How the samples of a window are aggregated. It requires a step. By default a value is the last sample in (t − 5 min, t]. */
  readonly aggregation?: Aggregation;
  /** The acceptable staleness in milliseconds, which allows reads from lagging replicas. Absent or 0 requires current data. */
  readonly ageMsMax?: number;
}

/** A validated range request, and how to evaluate it. */
export interface RangePlan {
  /** The series to list, and the time range to read. */
  readonly selector: SeriesSelector & { readonly range: TimeRange };
  /** The acceptable staleness, in milliseconds. */
  readonly ageMsMax: number;
  /** What the evaluators need of the samples. It is absent for a query of raw samples. */
  readonly reduction?: Reduction;
  /** Creates the evaluator of one series. It is absent for a query of raw samples. */
  readonly createEvaluator?: () => SeriesEvaluator;
}

/** @throws {QueryError} QUERY_INVALID */
export function planRange(request: RangeRequest, limits: QueryLimits): RangePlan {
  assertTimes(request);
  const { startMs, endMs, stepMs, aggregation, hostIds, ageMsMax = 0 } = request;
  const selection = {
    matchers: conditionsOf(request).matchers,
    ...(hostIds !== undefined && { hostIds }),
  };
  if (stepMs === 0) {
    if (aggregation !== undefined)
      throw invalidField("stepMs", `to be at least 1 for ${aggregation}`, stepMs);
    return { selector: { ...selection, range: { startMs, endMs } }, ageMsMax };
  }
  const instants = new Instants(startMs, endMs, stepMs);
  if (instants.count > limits.valuesPerSeriesMax) {
    const most = limits.valuesPerSeriesMax;
    throw invalidField(
      "stepMs",
      `to give at most ${most} values a series`,
      `${stepMs}, giving ${instants.count}`,
    );
  }
  const windowFunction = aggregation === undefined ? undefined : functionOf(aggregation);
  // Windows and look-back are open on the left: the first sample that counts is a millisecond later.
  const windowMs = aggregation === undefined ? lookBackMs : stepMs;
  return {
    selector: { ...selection, range: { startMs: startMs - windowMs + 1, endMs: instants.lastMs } },
    ageMsMax,
    createEvaluator: () => new SeriesEvaluator(instants, windowFunction),
    reduction: { keep: windowFunction?.keep ?? "ends", endMs: startMs, stepMs, rangeMs: stepMs },
  };
}

function assertTimes({ startMs, endMs, stepMs, ageMsMax = 0 }: RangeRequest): void {
  for (const [field, value] of Object.entries({ startMs, endMs, stepMs, ageMsMax })) {
    if (!Number.isSafeInteger(value)) throw invalidField(field, "to be a whole number", value);
  }
  if (endMs < startMs) throw invalidField("endMs", `≥ startMs ${startMs}`, endMs);
  if (stepMs < 0) throw invalidField("stepMs", "≥ 0", stepMs);
  if (ageMsMax < 0) throw invalidField("ageMsMax", "≥ 0", ageMsMax);
}

function functionOf(aggregation: Aggregation): WindowFunction {
  if (aggregations.includes(aggregation)) return aggregationFunctions[aggregation];
  throw invalidField("aggregation", `to be one of ${aggregations.join(", ")}`, aggregation);
}
