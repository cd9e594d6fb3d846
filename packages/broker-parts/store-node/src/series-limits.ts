import type { BrokerConfig } from "@mon/config";
import type { StoreLimits } from "@mon/store/internal";

/** Converts the configured series limits to the options of a store. */
export function limitsOf({ limits }: BrokerConfig): Required<StoreLimits> {
  return { maxSeriesPerHost: limits.seriesPerHostMax, maxSeriesPerSource: limits.seriesPerSourceMax };
}
