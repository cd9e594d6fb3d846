/**
 * Range and latest queries over any store that can list and select series, with steps, look-back, aggregation and counter rates as
 * in Prometheus. The package uses no clock and does no I/O of its own.
 */

export { QueryError } from "./errors.ts";
export { type LatestRequest, queryLatest, streamLatest } from "./latest-query.ts";
export { listMetrics } from "./metric-list.ts";
export {
  BaseView,
  type HostsPage,
  type OpenedShare,
  type QuerySource,
  type QueryView,
  StoreSource,
} from "./query-view.ts";
export { queryRange } from "./range-query.ts";
export type { SeriesSlice } from "./series-buffer.ts";
