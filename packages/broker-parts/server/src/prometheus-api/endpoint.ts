import type { MetricDescriptions } from "../metric-metadata/metric-descriptions.ts";
import type { QueryDeps } from "../services/query-deps.ts";
import type { ResultCache } from "./result-cache.ts";

/** What requests of Prometheus's query API are answered from. */
export interface PrometheusRoutesDeps
  extends Pick<
    QueryDeps,
    "source" | "limiter" | "samplesMax" | "timeoutMs" | "clock" | "clockProblem" | "draining"
  > {
  /** The broker's, as semver. */
  readonly version: string;
  /** The longest time for which samples are kept; `status/tsdb` shows it. */
  readonly longestRetentionMs?: () => number;
  /** Default: one of its own, whose hit rate is in no metrics. */
  readonly results?: ResultCache;
  /** Without it, `metadata` has only the kinds of the stored metrics. */
  readonly descriptions?: Pick<MetricDescriptions, "read">;
}

/** The same with all defaults. */
export type EndpointDeps = PrometheusRoutesDeps & Required<Pick<PrometheusRoutesDeps, "results">>;

/** What can be asked for. */
export type Endpoint =
  | "buildInfo"
  | "explain"
  | "formatQuery"
  | "labels"
  | "labelValues"
  | "metadata"
  | "parseQuery"
  | "query"
  | "queryRange"
  | "series"
  | "tsdbStatus";
