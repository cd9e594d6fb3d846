/**
 * A PromQL engine for any source of series. It parses, type-checks and formats queries, and evaluates instant and range
 * queries. It uses no clock and does no I/O.
 *
 * @packageDocumentation
 */

export type { MemoryAccount, Reduction } from "@mon/store";
export type { Position } from "./errors.ts";
export { PromqlError, type PromqlErrorCode } from "./errors.ts";
export type { QueryRange } from "./evaluate/grid.ts";
export type { QueryNotes, QueryValue } from "./evaluate/query.ts";
export {
  type QueryOptions,
  type QueryResult,
  queryInstant,
  queryRange,
  type SeriesValues,
  type VectorSample,
} from "./evaluate/query.ts";
export { Labels } from "./labels.ts";
export { mergeSeries } from "./merge-series.ts";
export type { SelectEstimate, SelectRequest, SeriesSamples, SeriesSource } from "./source.ts";
export type { QueryTimes } from "./syntax/duration-expression.ts";
export type { Expression, LabelMatcher } from "./syntax/expression.ts";
export { format } from "./syntax/format.ts";
export { parse } from "./syntax/parse.ts";
