import type { MetricMetadata } from "@mon/intake";
import { Kind } from "@mon/store";

/** The descriptions of metric families by name, the most recent first. */
export type Descriptions = ReadonlyMap<string, readonly Pick<MetricMetadata, "type">[]>;

/** Whether a metric is a counter: by its metadata, else by the kind of its samples, else by its name. */
export function isCounter(name: string, kind: Kind, descriptions: Descriptions): boolean {
  const own = descriptions.get(name)?.[0]?.type;
  if (own === "counter" || own === "gauge") return own === "counter";
  const family = /^(.+)_(?:total|bucket|sum|count)$/.exec(name)?.[1];
  const ofFamily = family === undefined ? undefined : descriptions.get(family)?.[0]?.type;
  if (ofFamily === "histogram" || ofFamily === "summary") return true;
  if (ofFamily === "gaugehistogram") return false;
  return kind === Kind.unspecified ? family !== undefined : kind === Kind.counter;
}
