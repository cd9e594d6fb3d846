import { ApiError, openSeries, type StoredSeries } from "@mon/query-node";
import type { QueryDeps } from "../services/query-deps.ts";

/** What a route of another package needs to read series as this API does. */
export interface ReadAccess extends Pick<QueryDeps, "limiter" | "samplesMax" | "timeoutMs" | "draining"> {
  /** Opens what is stored now. `missing` names what could not be read so far. */
  open(): Promise<StoredSeries>;
  /** Converts an error to the error for the caller. Returns undefined for an internal error. */
  refusalOf(error: unknown): ApiError | undefined;
}

/** Gives routes of other packages the series, limits and errors of this API. */
export function readAccess(deps: QueryDeps): ReadAccess {
  const { source, limiter, draining } = deps;
  return {
    limiter,
    draining,
    get samplesMax() {
      return deps.samplesMax;
    },
    get timeoutMs() {
      return deps.timeoutMs;
    },
    open: () => openSeries(source),
    refusalOf: (error) => ApiError.from(error, deps.timeoutMs),
  };
}
