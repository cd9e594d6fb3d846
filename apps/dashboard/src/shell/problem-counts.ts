import {
  type Alert,
  AlertState,
  type FindHostsResponse,
  type Finding,
  FindingSeverity,
  HostState,
  type ListRuleGroupsResponse,
} from "@mon/proto";

/** The badge of an entry in the navigation. */
export interface ProblemCount {
  readonly count: number;
  readonly level: "warning" | "bad";
}

const CRITICAL = new Set(["critical", "page", "error"]);

/** Returns the alerts that fire. Alerts of the severity `none` always fire, and are left out. */
export function firingAlerts(rules: ListRuleGroupsResponse | undefined): Alert[] {
  return (rules?.groups ?? [])
    .flatMap((group) => group.rules.flatMap((rule) => rule.alerts))
    .concat(rules?.postedAlerts ?? [])
    .filter(({ state, labels }) => state === AlertState.FIRING && labels.severity !== "none");
}

/** Counts the alerts that fire and are not silenced. */
export function alertProblems(rules: ListRuleGroupsResponse | undefined): ProblemCount {
  const alerts = firingAlerts(rules).filter(({ silenced }) => !silenced);
  return {
    count: alerts.length,
    level: alerts.some(({ labels }) => CRITICAL.has(labels.severity ?? "")) ? "bad" : "warning",
  };
}

/** Counts the hosts that are down, suspect or degraded. */
export function hostProblems(hosts: FindHostsResponse | undefined): ProblemCount {
  const count = (wanted: HostState): number =>
    Number(hosts?.byState.find(({ state }) => state === wanted)?.hosts ?? 0);
  const down = count(HostState.DOWN);
  return {
    count: down + count(HostState.SUSPECT) + count(HostState.DEGRADED),
    level: down > 0 ? "bad" : "warning",
  };
}

/** Returns the broker's findings, except those about hosts, alerts and senders, which have their own views. */
export function clusterFindings(findings: readonly Finding[]): Finding[] {
  return findings.filter(
    ({ kind }) => !/^hosts_|^alert_|_alerts?$|^(writes_refused|samples_rejected|outliers_marked)$/.test(kind),
  );
}

/** Counts the findings about the cluster, except notices. */
export function clusterProblems(findings: readonly Finding[]): ProblemCount {
  const own = clusterFindings(findings).filter(({ severity }) => severity >= FindingSeverity.WARNING);
  return {
    count: own.length,
    level: own.some(({ severity }) => severity === FindingSeverity.CRITICAL) ? "bad" : "warning",
  };
}
