/** The types of Prometheus's metric families. The index of each is its number in both versions of remote write. */
export const metricTypes = [
  "unknown",
  "counter",
  "gauge",
  "histogram",
  "gaugehistogram",
  "summary",
  "info",
  "stateset",
] as const;

/** See {@link metricTypes}. */
export type MetricType = (typeof metricTypes)[number];

/** The description of a metric family. */
export interface MetricMetadata {
  /** The family's name. For a histogram or a summary it has no `_bucket`, `_sum` or `_count` suffix. */
  readonly name: string;
  readonly type: MetricType;
  /** Empty when there is none. */
  readonly help: string;
  /** Spelled out, such as `seconds`; empty when there is none. */
  readonly unit: string;
}

/** Records metric metadata from any protocol. It never throws, and metadata that is already known costs one lookup. */
export type DescribeMetrics = (metadata: readonly MetricMetadata[]) => void;

/** The name of the family that a series belongs to, if the family has this type. */
export function familyName(seriesName: string, type: MetricType): string {
  if (type === "histogram") return seriesName.replace(/_(?:bucket|sum|count)$/, "");
  if (type === "gaugehistogram") return seriesName.replace(/_(?:bucket|g?sum|g?count)$/, "");
  return type === "summary" ? seriesName.replace(/_(?:sum|count)$/, "") : seriesName;
}
