import type { Alert } from "@mon/alerts";
import type { Relabel } from "@mon/alerts/internal/routing";
import type { AlertsConfig } from "@mon/config";
import { Labels } from "@mon/promql";

/** Parses `alerts.externalLabels`. If a name is repeated, its last value applies. */
export function externalLabelsOf({ externalLabels = [] }: Pick<AlertsConfig, "externalLabels">): Labels {
  return externalLabels.reduce((labels, pair) => {
    const at = pair.indexOf("=");
    return labels.with(pair.slice(0, at), pair.slice(at + 1));
  }, Labels.empty);
}

/** Returns the function that gives alerts their labels for routes and Alertmanagers. As in Prometheus, an alert's own labels win. */
export function outgoingLabels(config: AlertsConfig): Relabel {
  const external = [...externalLabelsOf(config)];
  return (own) => external.reduce((labels, [name, value]) => labels.with(name, own.get(name) || value), own);
}

/** Returns an alert as it is sent, or undefined if it is not sent. */
export function relabeled(alert: Alert, relabel: Relabel): Alert | undefined {
  const labels = relabel(alert.labels);
  return labels && { ...alert, labels, ruleLabels: alert.labels };
}
