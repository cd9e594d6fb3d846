import {
  type AlertAcknowledgement,
  type AlertHistory,
  type AlertPeriod,
  type AlertRule,
  AlertState,
  type ListRuleGroupsResponse,
  type RuleGroup,
} from "@mon/proto";
import { type Unit, unitOfMetric } from "../i18n/unit.ts";
import { pathOf } from "../shell/route.ts";
import type { Destination } from "../ui/link.tsx";

export type AlertLabels = Readonly<Record<string, string>>;
export type Severity = "critical" | "warning" | "info";
/** A firing or pending alert that a silence matches counts as silenced. */
export type RowState = "firing" | "pending" | "silenced" | "resolved";

/** An alert in a list: an active one, or one that fired in the time range. */
export interface AlertRow {
  readonly fingerprint: string;
  readonly name: string;
  readonly labels: AlertLabels;
  /** Empty if the alert is not about a host. */
  readonly hostId: string;
  readonly severity: Severity;
  readonly state: RowState;
  /** Empty for an alert of which only the stored series are known. */
  readonly summary: string;
  /** NaN if it is not known. */
  readonly value: number;
  readonly unit: Unit;
  /** The start of its latest period, which identifies that period. */
  readonly activeAtMs: number;
  /** When it began to fire in that period, or became pending if it did not fire. */
  readonly sinceMs: number;
  /** Undefined while it is active, and if it ended after the time range. */
  readonly endMs: number | undefined;
  /** How often it fired in the time range. */
  readonly times: number;
  readonly acknowledgement?: AlertAcknowledgement | undefined;
  readonly inhibited?: boolean;
}

export const SEVERITIES: readonly Severity[] = ["critical", "warning", "info"];
export const STATES: readonly RowState[] = ["firing", "pending", "silenced", "resolved"];

/** Classifies the label `severity`, which may be any word, as the broker's status does. */
export function severityOf({ severity = "" }: AlertLabels): Severity {
  if (["critical", "page", "error"].includes(severity)) return "critical";
  return ["info", "notice", "none"].includes(severity) ? "info" : "warning";
}

export function stateOf({ state, silenced }: { state: AlertState; silenced: boolean }): RowState {
  if (state === AlertState.RESOLVED) return "resolved";
  if (silenced) return "silenced";
  return state === AlertState.FIRING ? "firing" : "pending";
}

/** Returns the labels that tell an alert apart from the others of its rule. */
export function ownLabels({ alertname: _name, severity: _severity, ...others }: AlertLabels): AlertLabels {
  return others;
}

/** Whether the `instance` of a group's alerts is a broker, not a host. */
export function isAboutBrokers({ file, name }: RuleGroup): boolean {
  return file === "starter" && (name === "broker" || name === "cluster");
}

/** Guesses the unit of a rule's value from how its annotations format it, or from the name of its only metric. */
export function unitOfRule({ annotations, query }: Pick<AlertRule, "annotations" | "query">): Unit {
  const formatter = /\$value\s*\|\s*humanize(\w+)/.exec(Object.values(annotations).join(" "))?.[1];
  if (formatter === "Percentage") return "ratio";
  if (formatter === "Duration") return "seconds";
  const metric = /^\s*([a-z_:][\w:]*)\s*(?:\{[^}]*\})?\s*[<>=!]/i.exec(query)?.[1];
  return metric === undefined ? "none" : unitOfMetric(metric);
}

/** The page of an alert in one of its periods. */
export function alertPage(alert: { fingerprint: string; activeAtMs: number | bigint }): Destination {
  return { to: pathOf("alerts", alert.fingerprint), params: { at: `${alert.activeAtMs}` } };
}

/**
 * Merges the active alerts with those that fired in a time range, the most urgent first. Alerts of the severity `none` always fire, and
 * are left out.
 */
export function alertRows(
  { groups, postedAlerts }: ListRuleGroupsResponse,
  history: readonly AlertHistory[],
): AlertRow[] {
  const brokerRules = new Set(
    groups.filter(isAboutBrokers).flatMap(({ rules }) => rules.map(({ name }) => name)),
  );
  const rows = new Map(history.map((alert) => [alert.fingerprint, pastRow(alert)]));
  const ofRules = groups.flatMap(({ rules }) =>
    rules.map((rule) => [rule.alerts, unitOfRule(rule)] as const),
  );
  for (const [alerts, unit] of [...ofRules, [postedAlerts, "none"] as const]) {
    for (const alert of alerts) {
      const { fingerprint, labels, hostId, value, annotations } = alert;
      const [known, state, activeAtMs] = [rows.get(fingerprint), stateOf(alert), Number(alert.activeAtMs)];
      // Brokers remember a resolved alert for some minutes, whichever time range is chosen.
      if (state === "resolved" && known?.activeAtMs !== activeAtMs) continue;
      rows.set(fingerprint, {
        ...{ fingerprint, labels, hostId, value, unit, state, activeAtMs },
        name: labels.alertname ?? fingerprint,
        severity: severityOf(labels),
        summary: annotations.summary || annotations.description || "",
        sinceMs: Number(alert.firedAtMs) || activeAtMs,
        endMs: Number(alert.resolvedAtMs) || undefined,
        acknowledgement: alert.acknowledgement,
        inhibited: alert.inhibited,
        times: known?.times ?? 0,
      });
    }
  }
  return [...rows.values()]
    .filter(({ labels }) => labels.severity !== "none")
    .map((row) => (brokerRules.has(row.name) ? { ...row, hostId: "" } : row))
    .sort(
      (a, b) =>
        STATES.indexOf(a.state) - STATES.indexOf(b.state) ||
        SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity) ||
        b.sinceMs - a.sinceMs ||
        a.hostId.localeCompare(b.hostId),
    );
}

function pastRow({ fingerprint, labels, hostId, periods }: AlertHistory): AlertRow {
  const last: AlertPeriod = periods.at(-1)!;
  return {
    ...{ fingerprint, labels, hostId },
    name: labels.alertname ?? "",
    severity: severityOf(labels),
    state: "resolved",
    summary: "",
    value: Number.NaN,
    unit: "none",
    activeAtMs: Number(last.activeAtMs),
    sinceMs: Number(last.firedAtMs),
    endMs: last.open ? undefined : Number(last.endMs),
    times: periods.length,
  };
}

/** Whether an alert matches all words of a search. `region=eu` and `region!=eu` test a label, and other words may occur anywhere. */
export function matchesSearch(
  { labels, summary }: Pick<AlertRow, "labels" | "summary">,
  search: string,
): boolean {
  return search.split(/\s+/).every((word) => {
    const [, name, operator, value] = /^([^=!]+)(!?=)"?([^"]+)"?$/.exec(word) ?? [];
    if (name !== undefined) return (labels[name] === value) === (operator === "=");
    return [summary, ...Object.values(labels)].some((text) =>
      text.toLowerCase().includes(word.toLowerCase()),
    );
  });
}
