import { AlertState } from "@mon/proto";
import type { OwnAlerts } from "./alert-directory.ts";

/** An alert that fires, for the sentence that says how things are. */
export interface FiringAlert {
  readonly name: string;
  readonly severity: "critical" | "warning" | "notice";
  readonly summary: string;
  readonly instance: string;
  readonly sinceMs: number;
  readonly isAboutBroker: boolean;
}

/** What the label `severity` may be, besides `warning` and words that are not known. */
const severities: Readonly<Record<string, FiringAlert["severity"]>> = {
  critical: "critical",
  page: "critical",
  error: "critical",
  info: "notice",
  notice: "notice",
};

/** The alerts that fire, without silenced ones, and without those that always fire and have the severity `none`. */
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
