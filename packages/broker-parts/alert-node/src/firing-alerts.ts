import { AlertState } from "@mon/proto";
import type { AllAlerts } from "./alert-directory.ts";

/** A firing alert, as shown in the cluster's status summary. */
export interface FiringAlert {
  readonly name: string;
  readonly severity: "critical" | "warning" | "notice";
  readonly summary: string;
  readonly instance: string;
  readonly sinceMs: number;
  readonly isAboutBroker: boolean;
}

/** Maps values of the `severity` label to a level. Any other value counts as `warning`. */
const severities: Readonly<Record<string, FiringAlert["severity"]>> = {
  critical: "critical",
  page: "critical",
  error: "critical",
  info: "notice",
  notice: "notice",
};

/** Returns the firing alerts, except silenced ones and those with severity `none`, such as the always-firing watchdog. */
export function firingAlertsOf(groups: AllAlerts["groups"], posted: AllAlerts["posted"]): FiringAlert[] {
  const ofRules = groups.flatMap(({ file, name, rules = [] }) => {
    const isAboutBroker = file === "starter" && (name === "broker" || name === "cluster");
    return rules.flatMap(({ alerts = [] }) => summarize(alerts, isAboutBroker));
  });
  return [...ofRules, ...summarize(posted, false)];
}

function summarize(alerts: AllAlerts["posted"], isAboutBroker: boolean): FiringAlert[] {
  return alerts.flatMap(({ state, silenced, labels = {}, annotations = {}, firedAtMs = 0n }) => {
    const { alertname = "", severity = "", instance = "" } = labels;
    if (state !== AlertState.FIRING || silenced || severity === "none") return [];
    return {
      name: alertname,
      instance,
      summary: annotations.summary ?? "",
      sinceMs: Number(firedAtMs),
      severity: Object.hasOwn(severities, severity) ? severities[severity]! : "warning",
      isAboutBroker,
    };
  });
}
