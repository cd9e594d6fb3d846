import type { Alert } from "../evaluate/alert.ts";
import type { AlertingRule } from "../rules/rule.ts";

/**
 * Base URL of the runbook. With an alert's name appended, the text fragment scrolls the browser to that alert. The link also identifies
 * the starter rules: users give their rules the same names, and brokers of earlier releases share alerts without their rule's file.
 */
export const runbook = "https://github.com/mon-broker/mon/blob/main/docs/alerts.md#starter-rules:~:text=";

export function isStarterRule({ name, annotations }: AlertingRule): boolean {
  return annotations.some(([key, text]) => key === "runbook_url" && text === runbook + name);
}

export function isStarterAlert({
  labels,
  ruleLabels = labels,
  annotations,
}: Pick<Alert, "annotations" | "labels" | "ruleLabels">): boolean {
  return annotations.get("runbook_url") === runbook + ruleLabels.get("alertname");
}

/** Returns whether a starter rule is about mon itself, rather than about the hosts and targets that it watches. */
export function isAboutMon({ name }: Pick<AlertingRule, "name">): boolean {
  return name.startsWith("Mon");
}

/** If a user's alert and a starter alert have the same labels and state, the user's is sent, with its annotations and inhibitions. */
export function replacesStarterAlert(alert: Alert, other: Alert): boolean {
  return alert.state === other.state && isStarterAlert(other) && !isStarterAlert(alert);
}
