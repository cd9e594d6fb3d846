import type { Attempt, ResultCache } from "@mon/query-node";
import type { MetricDescriptions } from "../metric-metadata/metric-descriptions.ts";
import type { QueryDeps } from "../services/query-deps.ts";
import type { Parameters } from "./parameters.ts";

/** Dependencies of the routes of Prometheus's query API. */
export interface PrometheusRoutesDeps
  extends Pick<
    QueryDeps,
    | "source"
    | "limiter"
    | "samplesMax"
    | "timeoutMs"
    | "clock"
    | "clockProblem"
    | "draining"
    | "runner"
    | "gapWarnings"
    | "replicaLagMsMax"
  > {
  /** The broker's version, as semver. */
  readonly version: string;
  /** The longest time for which samples are kept; `status/tsdb` shows it. */
  readonly longestRetentionMs?: () => number;
  /** The result cache. By default the routes create a private one, which exports no metrics. */
  readonly results?: ResultCache;
  /** Without it, `metadata` has only the kinds of the stored metrics. */
  readonly descriptions?: Pick<MetricDescriptions, "read">;
}

/** {@link PrometheusRoutesDeps} with the defaults filled in. */
export type EndpointDeps = PrometheusRoutesDeps & Required<Pick<PrometheusRoutesDeps, "results" | "runner">>;

/** A call of an endpoint. */
export interface Call {
  readonly deps: EndpointDeps;
  readonly parameters: Parameters;
  /** The value of `{key}` in the path. */
  readonly key: string;
  readonly attempt: Attempt;
  readonly signal: AbortSignal;
  /** Collects readable reasons why the response may be incomplete. */
  readonly missing: Set<string>;
}

/** The result of an endpoint. */
export interface Answer {
  /** JSON, in pieces where it may be long. */
  readonly data: string | Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  readonly warnings?: readonly string[];
  readonly infos?: readonly string[];
}

export const truncated = "results truncated due to limit";

/** The names of the endpoints. */
export type Endpoint =
  | "buildInfo"
  | "explain"
  | "formatQuery"
  | "labels"
  | "labelValues"
  | "metadata"
  | "parseQuery"
  | "query"
  | "queryExemplars"
  | "queryRange"
  | "series"
  | "tsdbStatus";
