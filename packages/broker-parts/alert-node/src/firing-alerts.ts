import { AlertState } from "@mon/proto";
import type { OwnAlerts } from "./alert-directory.ts";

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
export function firingAlertsOf(groups: OwnAlerts["groups"]): FiringAlert[] {
  return groups.flatMap(({ file, name: group, rules = [] }) =>
    rules.flatMap(({ name = "", alerts = [] }) =>
      alerts.flatMap(({ state, silenced, labels = {}, annotations = {}, firedAtMs = 0n }) => {
        const { severity = "", instance = "" } = labels;
        if (state !== AlertState.FIRING || silenced || severity === "none") return [];
        return [
          {
            name,
            instance,
            summary: annotations.summary ?? "",
            sinceMs: Number(firedAtMs),
            severity: severities[severity] ?? "warning",
            isAboutBroker: file === "starter" && (group === "broker" || group === "cluster"),
          },
        ];
      }),
    ),
  );
}
