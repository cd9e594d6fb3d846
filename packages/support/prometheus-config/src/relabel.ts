import { hash } from "node:crypto";
import type { RE2JS } from "re2js";

/** A label set, including `__name__`. It has no empty values: an empty label is the same as a missing one. */
export type LabelSet = Map<string, string>;

/** The actions of Prometheus's relabeling. */
export const relabelActions = [
  "replace",
  "keep",
  "drop",
  "keepequal",
  "dropequal",
  "hashmod",
  "labelmap",
  "labeldrop",
  "labelkeep",
  "lowercase",
  "uppercase",
] as const;

/** One entry of `relabel_configs` or `metric_relabel_configs`. */
export interface RelabelRule {
  readonly action: (typeof relabelActions)[number];
  readonly sourceLabels: readonly string[];
  readonly separator: string;
  /** Must match the whole string. */
  readonly regex: RE2JS;
  readonly modulus: number;
  readonly targetLabel: string;
  readonly replacement: string;
}

/**
 * Applies the rules in order, changing `labels` in place.
 *
 * @returns false if a rule drops the target or series
 * @see https://prometheus.io/docs/prometheus/latest/configuration/configuration/#relabel_config
 */
export function relabel(labels: LabelSet, rules: readonly RelabelRule[]): boolean {
  return rules.every((rule) => applyRule(labels, rule));
}

/** Sets a label, or deletes it if the value is empty. */
export function setLabel(labels: LabelSet, name: string, value: string): void {
  if (value === "") labels.delete(name);
  else labels.set(name, value);
}

/** Returns the labels sorted by name. */
export function sortedLabels(labels: Iterable<[string, string]>): [name: string, value: string][] {
  return [...labels].sort((a, b) => (a[0] < b[0] ? -1 : 1));
}

function applyRule(labels: LabelSet, rule: RelabelRule): boolean {
  const { action, regex, targetLabel } = rule;
  const source = rule.sourceLabels.map((name) => labels.get(name) ?? "").join(rule.separator);
  switch (action) {
    case "keep":
    case "drop":
      return regex.matches(source) === (action === "keep");
    case "keepequal":
    case "dropequal":
      return ((labels.get(targetLabel) ?? "") === source) === (action === "keepequal");
    case "replace": {
      const expand = expanderOf(regex, source);
      const name = expand?.(targetLabel);
      if (expand !== undefined && name) setLabel(labels, name, expand(rule.replacement));
      return true;
    }
    case "lowercase":
      setLabel(labels, targetLabel, source.toLowerCase());
      return true;
    case "uppercase":
      setLabel(labels, targetLabel, source.toUpperCase());
      return true;
    case "hashmod":
      labels.set(
        targetLabel,
        String(hash("md5", source, "buffer").readBigUInt64BE(8) % BigInt(rule.modulus)),
      );
      return true;
    case "labelmap":
      for (const [name, value] of sortedLabels(labels)) {
        const mapped = expanderOf(regex, name)?.(rule.replacement);
        if (mapped !== undefined) labels.set(mapped, value);
      }
      return true;
    case "labeldrop":
    case "labelkeep":
      for (const name of labels.keys())
        if (regex.matches(name) === (action === "labeldrop")) labels.delete(name);
      return true;
  }
}

/**
 * Matches a string, and returns a function that expands `$1`, `${name}` and `$$` as Go's `Regexp.Expand` does: a reference to an
 * unknown group is empty. Returns undefined if the string does not match.
 */
function expanderOf(regex: RE2JS, source: string): ((template: string) => string) | undefined {
  const matcher = regex.matcher(source);
  if (!matcher.matches()) return undefined;
  const group = (name: string): string | null => {
    if (/^(0|[1-9]\d*)$/.test(name))
      return Number(name) <= regex.groupCount() ? matcher.group(Number(name)) : "";
    return Object.hasOwn(regex.namedGroups(), name) ? matcher.group(name) : "";
  };
  return (template) =>
    template.replace(/\$(?:\$|\{([\p{L}\p{Nd}_]+)\}|([\p{L}\p{Nd}_]+))/gu, (text, braced, bare) =>
      text === "$$" ? "$" : (group(braced ?? bare) ?? ""),
    );
}
