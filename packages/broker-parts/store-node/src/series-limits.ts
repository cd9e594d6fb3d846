import type { BrokerConfig } from "@mon/config";
import type { StoreLimits } from "@mon/store";

/** The configured limits, as stores know them. */
export function limitsOf({ limits }: BrokerConfig): Required<StoreLimits> {
  return { maxSeriesPerHost: limits.seriesPerHostMax, maxSeriesPerSource: limits.seriesPerSourceMax };
}
