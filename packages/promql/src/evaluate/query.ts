import { assertOptionNames } from "@mon/base/internal";
import { Budget, type BudgetOptions } from "../budget.ts";
import { invalidAt } from "../errors.ts";
import type { Histogram } from "../histogram/histogram.ts";
import { type HistogramRun, runBytes } from "../histogram/run.ts";
import { Labels } from "../labels.ts";
import type { SeriesSamples, SeriesSource } from "../source.ts";
import { typeOf } from "../syntax/check-types.ts";
import type { Call, Expression, MatrixSelector, Subquery } from "../syntax/expression.ts";
import { unwrapped } from "../syntax/expression-kind.ts";
import { parse } from "../syntax/parse.ts";
import { withoutStaleMarkers } from "../window/stale-marker.ts";
import { lookBackMs } from "../window/window.ts";
import { Annotations } from "./annotations.ts";
import { type DividedSource, divisibleExpressions, type PartResult, type QueryPart } from "./division.ts";
import { Evaluator } from "./evaluator.ts";
import { type Grid, gridOf, instantsOf, type QueryGrid, type QueryRange, timesOf } from "./grid.ts";
import { divisionsOf } from "./part-requests.ts";
import { type SteppedSeries, seriesBytes, takeRuns, workOf } from "./series.ts";
import { sorted } from "./sort.ts";
import { withDerivedHints } from "./timeline.ts";

/** The step of subqueries that do not specify one. It equals Prometheus's default. */
export const defaultSubqueryStepMs = 60_000;

/** How a query is evaluated, and within which limits. */
export interface QueryOptions extends BudgetOptions {
  /** How old the last sample of a series may be, in milliseconds. Default five minutes. */
  readonly lookBackMs?: number;
  /** The step of subqueries that do not specify one, in milliseconds. Default one minute. */
  readonly subqueryStepMs?: number;
  /** For an instant query that is repeated: the result of `parse` for its text, with a step and a range of 0. Default: it is parsed. */
  readonly parsed?: Expression | undefined;
  /**
   * Is asked before a function of a range vector is evaluated outside a subquery. It may return the result of that call as a query of its
   * own, which it has computed elsewhere, such as on other threads. Default: none.
   */
  readonly delegate?: (call: Call) => Promise<
    | {
        readonly series: readonly SeriesValues[];
        readonly samplesUsed: number;
        readonly warnings?: readonly string[];
        readonly infos?: readonly string[];
      }
    | undefined
  >;
}

const optionNames: readonly (keyof QueryOptions)[] = [
  "signal",
  "breathe",
  "samplesMax",
  "memory",
  "seriesMax",
  "lookBackMs",
  "subqueryStepMs",
  "parsed",
  "delegate",
];

/** A series and its value at the evaluation time. */
export interface VectorSample {
  readonly labels: Labels;
  /** NaN for a native histogram. */
  readonly value: number;
  readonly histogram?: Histogram | undefined;
}

/** A series and its values. */
export interface SeriesValues {
  readonly labels: Labels;
  /** Milliseconds since the Unix epoch, ascending. Do not modify the array: several series may share it. */
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  /** The native histograms of the series, in order of time. Their timestamps are not in `timestampsMs`. */
  readonly histograms?: readonly HistogramRun[] | undefined;
}

/** The value of a query. Its type is that of the expression. */
export type QueryValue =
  | { readonly type: "scalar"; readonly value: number }
  | { readonly type: "string"; readonly value: string }
  | { readonly type: "vector"; readonly samples: readonly VectorSample[] }
  | { readonly type: "matrix"; readonly series: readonly SeriesValues[] };

/** The annotations and statistics of a result. */
export interface QueryNotes {
  /** Reasons why the result may be wrong, each with its position in the query. */
  readonly warnings: readonly string[];
  /** Reasons why the result may not be what was intended, each with its position in the query. */
  readonly infos: readonly string[];
  /** Samples read and values computed. */
  readonly samplesUsed: number;
}

export type QueryResult = QueryValue & QueryNotes;

/**
 * Evaluates a query at one timestamp. Series are sorted by their labels, unless the query sorts them.
 *
 * @throws {PromqlError} PROMQL_INVALID, PROMQL_FAILED, PROMQL_TOO_LARGE, PROMQL_CANCELLED; errors of the source pass through
 */
export async function queryInstant(
  source: SeriesSource,
  query: string,
  timeMs: number,
  options: QueryOptions = {},
): Promise<QueryResult> {
  assertOptionNames("queryInstant", options, optionNames);
  const parsed = parseAt(query, timeMs, options.parsed);
  const { expression, grid } = parsed;
  return await evaluate({ ...parsed, source, options }, async (evaluator, budget) => {
    const inner = unwrapped(expression);
    switch (typeOf(inner)) {
      case "scalar":
        return { type: "scalar", value: (await evaluator.scalar(inner, grid))[0]! };
      case "string":
        return { type: "string", value: inner.kind === "string" ? inner.value : "" };
      case "vector": {
        const samples: VectorSample[] = [];
        for await (const batch of evaluator.vector(inner, grid)) {
          for (const { labels, values, present, histograms } of batch) {
            if (present[0] === 0) continue;
            const histogram = histograms?.steps[0];
            samples.push(
              histogram === undefined
                ? { labels, value: values[0]! }
                : { labels, value: Number.NaN, histogram },
            );
          }
        }
        return { type: "vector", samples: ordersSeries(inner) ? samples : await byLabels(samples, budget) };
      }
      case "matrix":
        // Only range selectors and subqueries have this type.
        return {
          type: "matrix",
          series: await byLabels(
            await rangeVector(evaluator, inner as MatrixSelector | Subquery, grid, budget),
            budget,
          ),
        };
    }
  });
}

/**
 * Evaluates a query at each step of a range. Series are sorted by their labels.
 *
 * @throws {PromqlError} as {@link queryInstant}
 * @throws {RangeError} for a range that ends before it starts, or a step below 1 ms
 */
export async function queryRange(
  source: SeriesSource,
  query: string,
  range: QueryRange,
  options: QueryOptions = {},
): Promise<Extract<QueryValue, { type: "matrix" }> & QueryNotes> {
  assertOptionNames("queryRange", options, optionNames);
  const parsed = parseAt(query, range);
  const { expression, grid } = parsed;
  const type = typeOf(expression);
  if (type !== "scalar" && type !== "vector") {
    const got = type === "matrix" ? "range vector" : type;
    throw invalidAt(
      query,
      expression.start,
      `invalid expression type "${got}" for range query, must be Scalar or instant Vector`,
    );
  }
  return await evaluate({ ...parsed, source, options }, async (evaluator, budget) => {
    if (type === "scalar") {
      const timestampsMs = instantsOf(grid);
      const values = await evaluator.scalar(expression, grid);
      return { type: "matrix", series: [{ labels: Labels.empty, timestampsMs, values }] };
    }
    const series = await byLabels(await evaluator.collect(expression, grid), budget);
    return { type: "matrix", series: await resultSeries(series, grid, evaluator, budget) };
  });
}

/**
 * Evaluates a part of a divided query for the series of a source. It may fail where the whole query would not, so the caller should
 * then evaluate the expression undivided.
 *
 * @throws {PromqlError} as {@link queryInstant}
 */
export async function queryPart(
  source: SeriesSource,
  part: QueryPart,
  limits: BudgetOptions = {},
): Promise<PartResult> {
  const { grid, lookBackMs, subqueryStepMs } = part;
  const parsed = parseAt(part.query, part.at);
  const expression = divisibleExpressions(parsed.expression).find(
    ({ start, end }) => start === part.expression.start && end === part.expression.end,
  );
  if (expression === undefined) throw invalidAt(part.query, 0, "the query has no such part");
  const options = { ...limits, lookBackMs, subqueryStepMs };
  return await evaluate({ ...parsed, source, options, part }, async (evaluator, budget) => ({
    type: "matrix",
    series: await resultSeries(await evaluator.partial(expression, grid), grid, evaluator, budget),
  }));
}

interface ParsedQuery extends Pick<QueryPart, "query" | "at"> {
  readonly expression: Expression;
  readonly grid: QueryGrid;
}

function parseAt(query: string, at: QueryPart["at"], parsed?: Expression): ParsedQuery {
  const isInstant = typeof at === "number";
  const grid = isInstant ? { startMs: at, stepMs: 0, count: 1, requestedEndMs: at } : gridOf(at);
  return {
    query,
    at,
    grid,
    expression: parsed ?? parse(query, isInstant ? { stepMs: 0, rangeMs: 0 } : timesOf(at)),
  };
}

interface Run extends ParsedQuery {
  readonly source: DividedSource;
  readonly options: QueryOptions;
  readonly part?: QueryPart;
}

async function evaluate<Value extends QueryValue>(
  { source, query, at, expression, grid, options, part }: Run,
  run: (evaluator: Evaluator, budget: Budget) => Promise<Value>,
): Promise<Value & QueryNotes> {
  const budget = new Budget(options);
  const annotations = new Annotations(query);
  const settings = {
    lookBackMs: options.lookBackMs ?? lookBackMs,
    subqueryStepMs: options.subqueryStepMs ?? defaultSubqueryStepMs,
  };
  const { divide, partsAhead = 0 } = source;
  const divisions =
    divide === undefined || part !== undefined
      ? new Map()
      : divisionsOf(expression, { query, at, grid, ...settings }, divide, partsAhead);
  const context = {
    ...settings,
    source,
    budget,
    annotations,
    query: grid,
    delegate: options.delegate,
    divisions,
    part,
  };
  try {
    budget.assertNotCancelled();
    const value = await run(new Evaluator(context), budget);
    return {
      ...value,
      warnings: annotations.warnings,
      infos: annotations.infos,
      samplesUsed: budget.samples,
    };
  } catch (error) {
    throw budget.errorFrom(error);
  } finally {
    budget.close();
  }
}

/** Returns whether an expression defines the order of its result, as `sort` and `topk` do. */
function ordersSeries(expression: Expression): boolean {
  return expression.kind === "call"
    ? expression.name.startsWith("sort")
    : expression.kind === "aggregation" && ["bottomk", "topk"].includes(expression.operator);
}

function byLabels<Series extends { readonly labels: Labels }>(
  series: readonly Series[],
  budget: Budget,
): Promise<Series[]> {
  return sorted(series, (a, b) => Labels.compare(a.labels, b.labels), budget);
}

/** Copies series out of the query's pooled arrays. */
async function resultSeries(
  series: readonly SteppedSeries[],
  grid: Grid,
  evaluator: Evaluator,
  budget: Budget,
): Promise<SeriesSamples[]> {
  const withoutGaps = presentValues(instantsOf(grid), budget);
  const copies: SeriesSamples[] = [];
  for (const one of series) {
    const work = 2 * workOf(one);
    const histograms = takeRuns(one, grid, budget);
    const weights = evaluator.weights.get(one);
    const copy = withoutGaps(one);
    if (weights !== undefined)
      copies.push({ ...copy, skipped: wherePresent(weights, one.present, 0).map((weight) => weight - 1) });
    else copies.push(histograms === undefined ? copy : { ...copy, histograms });
    if (budget.shouldYield(work)) await budget.yield();
  }
  return copies;
}

/** Returns a function that copies a series without its gaps. Consecutive series with equal gaps share one timestamp array. */
function presentValues(instants: Float64Array, budget: Budget): (series: SteppedSeries) => SeriesValues {
  let last: { readonly present: Uint8Array; readonly timestampsMs: Float64Array } | undefined;
  return ({ labels, values, present, firstStep }) => {
    budget.hold(values.byteLength);
    if (!present.includes(0)) return { labels, timestampsMs: instants, values: values.slice() };
    if (last === undefined || !isEqual(last.present, present)) {
      budget.hold(instants.byteLength);
      last = { present, timestampsMs: wherePresent(instants, present, firstStep) };
    }
    return { labels, timestampsMs: last.timestampsMs, values: wherePresent(values, present, firstStep) };
  };
}

function isEqual(a: Uint8Array, b: Uint8Array): boolean {
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

function wherePresent(numbers: Float64Array, present: Uint8Array, first: number): Float64Array {
  let count = 0;
  for (let i = first; i < present.length; i++) count += present[i]!;
  const kept = new Float64Array(count);
  for (let i = first, next = 0; next < count; i++) if (present[i] === 1) kept[next++] = numbers[i]!;
  return kept;
}

/** Returns the raw samples of a range vector at one timestamp, without stale markers. */
async function rangeVector(
  evaluator: Evaluator,
  expression: MatrixSelector | Subquery,
  grid: Grid,
  budget: Budget,
): Promise<SeriesValues[]> {
  const series: SeriesValues[] = [];
  for await (const batch of evaluator.samples(expression, evaluator.windowEnds(expression, grid))) {
    for (const { labels, histograms, ...samples } of batch) {
      budget.hold(seriesBytes + labels.byteSize + 16 * samples.values.length + runBytes(histograms));
      const kept = withoutStaleMarkers(samples);
      if (histograms?.length) series.push({ labels, ...kept, histograms: withDerivedHints(histograms) });
      else if (kept.values.length > 0) series.push({ labels, ...kept });
    }
  }
  return series;
}
