/**
 * A PromQL engine for any source of series. It parses, type-checks and formats queries, and evaluates instant and range
 * queries. It uses no clock and does no I/O.
 *
 * @packageDocumentation
 */
export type { BudgetOptions } from "./budget.ts";
export { type Position, PromqlError, type PromqlErrorCode } from "./errors.ts";
export { type ExplainedRead, explain } from "./evaluate/explain.ts";
export type { QueryRange } from "./evaluate/grid.ts";
export { expandReplacement } from "./evaluate/label-functions.ts";
export {
  type QueryNotes,
  type QueryOptions,
  type QueryResult,
  type QueryValue,
  queryInstant,
  queryRange,
  type SeriesValues,
  type VectorSample,
} from "./evaluate/query.ts";
export { reachOf } from "./evaluate/reach.ts";
export { hostLabels, hostMatchers } from "./host-series.ts";
export { Labels } from "./labels.ts";
export { mergeSeries, overlap } from "./merge-series.ts";
export type { SelectEstimate, SelectRequest, SeriesSamples, SeriesSource } from "./source.ts";
export { typeOf } from "./syntax/check-types.ts";
export type { QueryTimes } from "./syntax/duration-expression.ts";
export type * from "./syntax/expression.ts";
export { format } from "./syntax/format.ts";
export {
  formatNumber,
  isLabelName,
  isUtf8Name,
  parseDuration,
  parseNumber,
  parseString,
} from "./syntax/literals.ts";
export { parse, parseSelector } from "./syntax/parse.ts";
