import type { Alert } from "@mon/alerts";
import type { Relabel } from "@mon/alerts/internal";
import { Labels } from "@mon/promql";
import type { AlertRelabeling, AlertSettings } from "./prometheus-settings.ts";

/** Parses `alerts.externalLabels`. If a name is repeated, its last value applies. */
export function externalLabelsOf({ externalLabels = [] }: Pick<AlertSettings, "externalLabels">): Labels {
  return externalLabels.reduce((labels, pair) => {
    const at = pair.indexOf("=");
    return labels.with(pair.slice(0, at), pair.slice(at + 1));
  }, Labels.empty);
}

/** Returns the function that gives alerts their labels for routes and Alertmanagers. As in Prometheus, an alert's own labels win. */
export function outgoingLabels(config: AlertSettings): Relabel {
  const external = [...externalLabelsOf(config)];
  const addExternal: Relabel = (own) =>
    external.reduce((labels, [name, value]) => labels.with(name, own.get(name) || value), own);
  return followedBy(addExternal, config.prometheus?.relabel);
}

/** Returns a function that applies `alert_relabel_configs` after `first`. Its results are cached, because routing asks every second. */
export function followedBy(first: Relabel, rules: AlertRelabeling | undefined): Relabel {
  if (rules === undefined) return first;
  const results = new WeakMap<Labels, Labels | undefined>();
  return (own) => {
    if (!results.has(own)) {
      const labels = new Map(first(own));
      const isKept = labels.size > 0 && rules(labels) && labels.size > 0;
      results.set(
        own,
        isKept ? [...labels].reduce((all, [name, value]) => all.with(name, value), Labels.empty) : undefined,
      );
    }
    return results.get(own);
  };
}

/** Returns an alert as it is sent, or undefined if it is not sent. */
export function relabeled(alert: Alert, relabel: Relabel): Alert | undefined {
  const labels = alert.posted ? alert.labels : relabel(alert.labels);
  return labels && { ...alert, labels, ruleLabels: alert.labels };
}
