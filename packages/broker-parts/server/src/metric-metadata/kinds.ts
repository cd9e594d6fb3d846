import type { MetricMetadata } from "@mon/intake";
import { Kind } from "@mon/store";

/** The descriptions of metric families by name, the most recent first. */
export type Descriptions = ReadonlyMap<string, readonly Pick<MetricMetadata, "type">[]>;

const familyPart = /^(.+)_(?:total|bucket|sum|count)$/;

/** Returns the kind of a metric by its metadata, or by that of its family. */
export function describedKind(name: string, descriptions: Descriptions): Kind {
  const own = descriptions.get(name)?.[0]?.type;
  if (own === "counter" || own === "gauge") return Kind[own];
  const family = familyPart.exec(name)?.[1];
  const ofFamily = family === undefined ? undefined : descriptions.get(family)?.[0]?.type;
  if (ofFamily === "histogram" || ofFamily === "summary") return Kind.counter;
  if (ofFamily === "counter" && name.endsWith("_total")) return Kind.counter;
  return ofFamily === "gaugehistogram" ? Kind.gauge : Kind.unspecified;
}

/** Whether a metric is a counter: by its metadata, else by the kind of its samples, else by its name. */
export function isCounter(name: string, kind: Kind, descriptions: Descriptions): boolean {
  const known = describedKind(name, descriptions) || kind;
  return known === Kind.unspecified ? familyPart.test(name) : known === Kind.counter;
}
