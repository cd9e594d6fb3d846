import { type Alert, type AlertRule, AlertState, type ListRuleGroupsResponse } from "@mon/proto";
import type { HealthLevel } from "../ui/health-level.ts";

/** An alert that fires, as the page shows it. */
export interface FiringAlert {
  readonly name: string;
  /** The label `severity`; may be any word, or empty. */
  readonly severity: string;
  readonly level: Exclude<HealthLevel, "good">;
  /** What people are told; may be empty. */
  readonly summary: string;
  readonly sinceMs: number;
  readonly value: number;
  /** The rule's. */
  readonly query: string;
  /** All labels, by which it is silenced. */
  readonly labels: Readonly<Record<string, string>>;
  readonly isSilenced: boolean;
  /** Where it says what to do; empty without a web address. */
  readonly runbookUrl: string;
}

/** What the page knows of alerts. */
export interface Alerts {
  /** The worst first, silenced ones last. */
  readonly firing: readonly FiringAlert[];
  /** Whether any rule was evaluated. */
  readonly haveRulesRun: boolean;
  /** Hosts that `HostDown` names. */
  readonly downHosts: ReadonlySet<string>;
  /** What may be missing, for people. */
  readonly missing: readonly string[];
}

const LEVELS: Readonly<Record<string, FiringAlert["level"]>> = {
  critical: "bad",
  page: "bad",
  error: "bad",
  info: "waiting",
  notice: "waiting",
};
const WORST_FIRST: readonly HealthLevel[] = ["bad", "warning", "waiting"];

/** Sums up the broker's answer on rules. Alerts of the severity `none` always fire, and are left out. */
export function alertsFrom({ groups, missingBrokerIds }: ListRuleGroupsResponse): Alerts {
  const rules = groups.flatMap((group) => group.rules);
  const firing = rules
    .flatMap((rule) => rule.alerts.map((alert) => firingAlert(rule, alert)))
    .filter((alert) => alert !== null)
    .sort(
      (a, b) =>
        Number(a.isSilenced) - Number(b.isSilenced) ||
        WORST_FIRST.indexOf(a.level) - WORST_FIRST.indexOf(b.level) ||
        a.sinceMs - b.sinceMs,
    );
  const down = firing.filter(({ name, isSilenced }) => name === "HostDown" && !isSilenced);
  return {
    firing,
    haveRulesRun: rules.some(({ evaluatedAtMs }) => evaluatedAtMs > 0n),
    downHosts: new Set(down.map(({ labels }) => labels.instance ?? "")),
    missing: missingBrokerIds.map((id) => `broker ${id} does not answer`),
  };
}

function firingAlert({ name, query }: AlertRule, alert: Alert): FiringAlert | null {
  const { labels, annotations, state, value, firedAtMs, silenced } = alert;
  const { severity = "" } = labels;
  if (state !== AlertState.FIRING || severity === "none") return null;
  const { summary = "", runbook_url: url = "" } = annotations;
  return {
    name,
    query,
    severity,
    summary,
    value,
    labels,
    isSilenced: silenced,
    sinceMs: Number(firedAtMs),
    level: LEVELS[severity] ?? "warning",
    // Others than web addresses may run code.
    runbookUrl: /^https?:\/\//.test(url) ? url : "",
  };
}
