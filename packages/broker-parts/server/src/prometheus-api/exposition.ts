/** How series are written in Prometheus's text format and in OpenMetrics. */
import { isLabelName } from "@mon/promql/internal";

/**
 * How to write names that the classic syntax does not allow.
 *
 * @see https://prometheus.io/docs/instrumenting/escaping_schemes/
 */
export type Escaping = "allow-utf-8" | "underscores" | "values";

export function isClassicMetricName(name: string): boolean {
  return /^[a-zA-Z_:][a-zA-Z0-9_:]*$/.test(name);
}

/** Escapes a label value, or the text of a `HELP` line of OpenMetrics. */
export function escapedText(text: string): string {
  return text.replace(/[\\"\n]/g, (character) => (character === "\n" ? "\\n" : `\\${character}`));
}

export function metricNameText(name: string, escaping: Escaping): string {
  return nameText(name, isClassicMetricName(name), escaping);
}

export function labelNameText(name: string, escaping: Escaping): string {
  return nameText(name, isLabelName(name), escaping);
}

/** Writes a series as `name{label="value"}`. @param labels - `__name__` is left out */
export function seriesText(
  name: string,
  labels: Iterable<readonly [string, string]>,
  escaping: Escaping,
): string {
  const pairs: string[] = [];
  for (const [label, value] of labels)
    if (label !== "__name__") pairs.push(`${labelNameText(label, escaping)}="${escapedText(value)}"`);
  const metric = metricNameText(name, escaping);
  if (metric.startsWith('"')) return `{${[metric, ...pairs].join()}}`;
  return pairs.length === 0 ? metric : `${metric}{${pairs.join()}}`;
}

function nameText(name: string, isClassic: boolean, escaping: Escaping): string {
  // A classic name that looks escaped has to be escaped too, or it would read back as another.
  if (isClassic && !(escaping === "values" && name.startsWith("U__"))) return name;
  switch (escaping) {
    case "allow-utf-8":
      return `"${escapedText(name)}"`;
    case "underscores":
      return withUnderscores(name);
    case "values":
      return withCodePoints(name);
  }
}

/**
 * Maps each name that is not classic to a distinct classic one. It uses the scheme `underscores`, and `values` for names that would
 * then collide. Names outside ASCII always use `values`, so that their spelling does not depend on the other names.
 */
export function classicNames(
  names: Iterable<string>,
  isClassic: (name: string) => boolean,
): Map<string, string> {
  const replacements = new Map<string, string>();
  const alike = Map.groupBy(names, (name) => {
    if (isClassic(name)) return name;
    return /\P{ASCII}/u.test(name) ? withCodePoints(name) : withUnderscores(name);
  });
  for (const [written, group] of alike)
    for (const name of group)
      if (!isClassic(name)) replacements.set(name, group.length === 1 ? written : withCodePoints(name));
  return replacements;
}

function withUnderscores(name: string): string {
  return name.replace(/^\d|\W/gu, "_");
}

function withCodePoints(name: string): string {
  return `U__${name.replace(/^\d|[\W_]/gu, (one) => (one === "_" ? "__" : `_${one.codePointAt(0)!.toString(16)}_`))}`;
}
