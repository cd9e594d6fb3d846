/**
 * Range and latest queries over any store that can list and select series, with steps, look-back, aggregation and counter rates as
 * in Prometheus. The package uses no clock and does no I/O of its own.
 *
 * @packageDocumentation
 */

export {
  type Aggregation,
  aggregations,
  isStaleMarker,
  lookBackMs,
  withoutStaleMarkers,
} from "@mon/promql/windows";
export { QueryError, type QueryErrorCode } from "./errors.ts";
export {
  hostIdsMax,
  type LatestPage,
  type LatestQueryOptions,
  type LatestRequest,
  pageSizeMax,
  queryLatest,
} from "./latest-query.ts";
export { defaultQueryLimits, type QueryLimits } from "./limits.ts";
export {
  listMetrics,
  type MetricList,
  type MetricListRequest,
  metricsMax,
} from "./metric-list.ts";
export {
  BaseView,
  type HostsPage,
  type OpenedShare,
  type QuerySource,
  type QueryView,
  StoreSource,
} from "./query-view.ts";
export type { RangeRequest } from "./range-plan.ts";
export { type QuerySummary, queryRange, type RangeQueryOptions } from "./range-query.ts";
export type { Selection } from "./selection.ts";
export type { SeriesSlice } from "./series-buffer.ts";
export type { QueryControl } from "./yield-budget.ts";
