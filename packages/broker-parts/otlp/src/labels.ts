import { prometheusLabel } from "@mon/intake";
import type { AnyValue, KeyValue } from "@mon/proto/internal";
import type { Label } from "@mon/store";
import { isInvalidText, readableText } from "./invalid-text.ts";

/** Converts attributes to labels. If several translate to the same name, their values are joined, as OpenTelemetry specifies. */
export function labelsOf(attributes: readonly KeyValue[], keepsNames: boolean): Map<string, string> {
  const labels = new Map<string, string>();
  const sorted = attributes.length < 2 ? attributes : attributes.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  for (const { key, value } of sorted) {
    const name = keepsNames ? key : prometheusLabel(key);
    const text = textOf(value);
    const before = labels.get(name);
    labels.set(name, before === undefined ? text : `${before};${text}`);
  }
  return labels;
}

/** Returns the key of the first attribute whose key or value was not UTF-8. */
export function invalidKeyOf(attributes: readonly KeyValue[]): string | undefined {
  const invalid = attributes.find(({ key, value }) => isInvalidText(key) || isInvalidText(textOf(value)));
  return invalid && readableText(invalid.key.slice(0, 128));
}

/** Returns the labels sorted by name, as stores keep them. */
export function sortedLabels(labels: ReadonlyMap<string, string>): Label[] {
  return Array.from(labels, ([name, value]) => ({ name, value })).sort((a, b) => (a.name < b.name ? -1 : 1));
}

/**
 * Sets a label that mon defines. If the sender has one of that name, it is kept as `exported_<name>`, as in a Prometheus scrape,
 * because series that differ only in it would otherwise be merged.
 */
export function setOwnLabel(labels: Map<string, string>, name: string, value: string): void {
  const sent = labels.get(name);
  labels.set(name, value);
  if (!sent) return;
  let exported = `exported_${name}`;
  while (labels.has(exported)) exported = `exported_${exported}`;
  labels.set(exported, sent);
}

/** Formats an attribute value, or returns "" if there is none. Lists and maps become JSON, and integers keep all their digits. */
export function textOf(any: AnyValue | undefined): string {
  const { case: kind, value } = any?.value ?? { case: undefined };
  switch (kind) {
    case undefined:
      return "";
    case "arrayValue":
      return `[${value.values.map(jsonOf).join()}]`;
    case "kvlistValue":
      return `{${value.values.map((entry) => `${JSON.stringify(entry.key)}:${jsonOf(entry.value)}`).join()}}`;
    case "bytesValue":
      return Buffer.from(value).toString("base64");
    default:
      return String(value);
  }
}

function jsonOf(any: AnyValue | undefined): string {
  const kind = any?.value.case;
  const isString = kind === undefined || kind === "stringValue" || kind === "bytesValue";
  return isString ? JSON.stringify(textOf(any)) : textOf(any);
}
