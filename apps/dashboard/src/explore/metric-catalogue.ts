import { Kind, type Metric } from "@mon/proto";

/** Decides the default query of a metric. */
export type MetricType = "counter" | "gauge" | "histogram" | "summary" | "info";

/** A stored metric with its description. */
export interface CatalogueMetric {
  readonly name: string;
  /** The name without `_bucket` or `_sum` for a histogram or a summary, and otherwise the name. */
  readonly family: string;
  readonly type: MetricType;
  readonly help: string;
  readonly series: number;
  /** The labels by which it can be broken down. */
  readonly labels: readonly string[];
  /** Whether it is the sum or the count of a histogram or summary that has its own entry. */
  readonly isPart: boolean;
  /** Set for a native histogram. The buckets of a gauge are current counts, which need no rate. */
  readonly native?: "counter" | "gauge";
}

/** The data of `/api/v1/metadata`. */
export type Metadata = Readonly<Record<string, readonly { readonly type: string; readonly help: string }[]>>;

type StoredMetric = Pick<Metric, "name" | "kind" | "series" | "labelNames"> &
  Partial<Pick<Metric, "hasNativeHistograms">>;

/**
 * Joins metrics with their metadata. Without metadata, the type follows from Prometheus's naming conventions.
 *
 * @param fallbackHelp - help texts by name, for metrics whose sender gave none
 */
export function catalogueOf(
  metrics: readonly StoredMetric[],
  metadata: Metadata,
  fallbackHelp: ReadonlyMap<string, string> = new Map(),
): CatalogueMetric[] {
  const labelsByName = new Map(metrics.map(({ name, labelNames }) => [name, labelNames]));
  const descriptions = new Map(Object.entries(metadata).map(([name, [first]]) => [name, first]));

  /** Returns the stored metric that represents a histogram or a summary. */
  const mainOf = (family: string): { name: string; type: MetricType } | undefined => {
    if (labelsByName.get(`${family}_bucket`)?.includes("le"))
      return { name: `${family}_bucket`, type: "histogram" };
    if (!labelsByName.has(`${family}_sum`) || !labelsByName.has(`${family}_count`)) return undefined;
    return {
      name: labelsByName.get(family)?.includes("quantile") ? family : `${family}_sum`,
      type: "summary",
    };
  };

  return metrics.map(({ name, kind, series, labelNames, hasNativeHistograms }) => {
    const family = name.replace(/_(?:bucket|sum|count)$/, "");
    const main = mainOf(family);
    const isMain = main?.name === name;
    const isPart = main !== undefined && !isMain && name !== family;
    const own = descriptions.get(name);
    const shared = descriptions.get(main === undefined ? name.replace(/_(?:total|info)$/, "") : family);
    const labels = labelNames.filter((label) => !isMain || (label !== "le" && label !== "quantile"));
    return {
      name,
      family: isMain ? family : name,
      type: isMain ? main.type : isPart ? "counter" : simpleType(name, kind, own?.type),
      help: own?.help || shared?.help || fallbackHelp.get(name) || "",
      series,
      labels: [...new Set([...labels, "instance"])].sort(),
      isPart,
      ...(hasNativeHistograms && {
        type: "histogram",
        native: own?.type === "gaugehistogram" ? "gauge" : "counter",
      }),
    };
  });
}

function simpleType(name: string, kind: Kind, declared: string | undefined): MetricType {
  if (declared === "info" || name.endsWith("_info")) return "info";
  if (declared === "counter" || declared === "gauge") return declared;
  return kind === Kind.COUNTER || name.endsWith("_total") ? "counter" : "gauge";
}
