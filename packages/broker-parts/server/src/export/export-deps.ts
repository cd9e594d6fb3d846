import type { ConcurrencyLimiter } from "@mon/rpc";
import type { MetricDescriptions } from "../metric-metadata/metric-descriptions.ts";
import type { QueryDeps } from "../services/query-deps.ts";

/** What exports are read from. */
export interface ExportDeps
  extends Pick<QueryDeps, "source" | "clock" | "draining" | "timeoutMs" | "runner"> {
  /** Limits concurrent exports. They may take hours, so they do not count as queries. */
  readonly exportLimiter: ConcurrencyLimiter;
  readonly descriptions: Pick<MetricDescriptions, "read">;
  /** The longest time for which the samples of any host are kept. */
  readonly longestRetentionMs: () => number;
}
