import { QueryService } from "@mon/proto";
import { type Query, useQuery } from "../api/use-query.ts";
import { useClient } from "../api/use-rpc.ts";
import { useLanguage } from "../i18n/language.ts";
import { usePageTools } from "../shell/page-context.ts";
import { knownMetrics } from "./known-metrics.ts";
import { type CatalogueMetric, catalogueOf, type Metadata } from "./metric-catalogue.ts";

export interface MetricCatalogue {
  readonly metrics: readonly CatalogueMetric[];
  /** Whether the broker has more metrics than it lists. */
  readonly isTruncated: boolean;
  readonly missing: readonly string[];
}

/** Loads all metrics with their descriptions. */
export function useMetricCatalogue(): Query<MetricCatalogue> {
  const { connection } = usePageTools();
  const language = useLanguage();
  const client = useClient(QueryService);
  const load = async (signal: AbortSignal): Promise<MetricCatalogue> => {
    const [{ metrics, truncated, missing }, metadata] = await Promise.all([
      client.listMetrics({}, { signal }),
      // The catalogue is usable without descriptions.
      connection
        .fetch("/api/v1/metadata?limit_per_metric=1", { signal })
        .then(async (response): Promise<Metadata> => (await response.json()).data ?? {})
        .catch(() => ({})),
    ]);
    const help = new Map(Object.entries(knownMetrics[language]));
    return { metrics: catalogueOf(metrics, metadata, help), isTruncated: truncated, missing };
  };
  return useQuery(`metrics ${language}`, load, { intervalMs: 30_000, keepsPrevious: true });
}
