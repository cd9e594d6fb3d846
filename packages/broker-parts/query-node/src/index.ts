/**
 * Runs a broker's queries: admission, worker threads, the stored series as PromQL sees them, and the result cache.
 *
 * @packageDocumentation
 */
export { type KnownResult, ResultCache } from "./results/result-cache.ts";
export type { StoredSeries } from "./series/host-series-source.ts";
export { openRuleSeries, openSeries } from "./series/stored-series.ts";
