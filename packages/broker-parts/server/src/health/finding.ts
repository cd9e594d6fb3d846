/** How bad a finding is, the worst first. */
export const severities = [
  /** Reports are refused, or data is missing. */
  "critical",
  /** All is stored and answered, but one more failure may change that. */
  "warning",
  /** Nothing is wrong yet, or not for long. */
  "notice",
] as const;

/** See {@link severities}. */
export type Severity = (typeof severities)[number];

/** What a finding may be about. Programs go by these: none changes its meaning. */
export const findingKinds = [
  "reports_refused",
  "store_unavailable",
  "clock_off",
  "broker_down",
  "copies_missing",
  "data_damaged",
  "no_leader",
  "log_unusable",
  "ring_change_hangs",
  "certificate_ends",
  "not_a_member",
  "host_list",
  "hosts_unheard",
  "hosts_silent",
  "hosts_alert",
  "hosts_mixed",
  "hosts_series_limit",
  "broker_alert",
  "rule_file",
  "alert_delivery",
  "config_unusable",
  "broker_silent",
  "broker_refusing",
  "versions_differ",
  "setting_ignored",
  "name_refused",
  "samples_collide",
  "retention_pending",
  "config_unconfirmed",
  "restart_needed",
  "store_at_risk",
  "starting",
  "draining",
] as const;

/** See {@link findingKinds}. */
export type FindingKind = (typeof findingKinds)[number];

/** Something about a broker or its cluster that an operator should know of. All texts begin in lower case and end without a full stop. */
export interface Finding {
  readonly kind: FindingKind;
  readonly severity: Severity;
  /** What is wrong: `broker mon-3 is down`. */
  readonly summary: string;
  /** What that means for reports, queries or the cluster; empty when the summary says it. */
  readonly meaning: string;
  /** What to do about it; empty when it ends by itself. */
  readonly remedy: string;
  /** Brokers that it is about, by id; empty when it is about the one that is asked. */
  readonly brokerIds: readonly string[];
}

/** Whether a finding is about monitored hosts, and not about the broker and its cluster. */
export function isAboutHosts({ kind }: Pick<Finding, "kind">): boolean {
  return kind.startsWith("hosts_");
}

/** A finding in one line. */
export function findingText({ summary, meaning }: Pick<Finding, "summary" | "meaning">): string {
  return meaning === "" ? summary : `${summary}: ${meaning}`;
}
