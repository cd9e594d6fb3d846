import type { Labels } from "@mon/promql";
import type { Rule } from "../rules/rule.ts";
import { alertSeriesNames } from "./alert-series.ts";

/**
 * Returns whether a rule could have produced an alert or a series. As in Prometheus, a rule is identified by its name and
 * labels, so it keeps its state when its query, durations or annotations are edited. Templated labels match any value.
 *
 * @param labels - the labels of an alert, of one of an alert's series, or of a recorded series
 */
export function canProduce(rule: Rule, labels: Labels): boolean {
  const metric = labels.get("__name__");
  const hasName =
    rule.kind === "recording"
      ? metric === rule.name
      : labels.get("alertname") === rule.name && (metric === "" || alertSeriesNames.has(metric));
  const isTemplate = (text: string): boolean => rule.kind === "alerting" && text.includes("{{");
  return hasName && rule.labels.every(([name, text]) => isTemplate(text) || labels.get(name) === text);
}
