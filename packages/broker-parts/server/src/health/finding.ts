/** How bad a finding is, the worst first. */
export const severities = [
  /** Reports are refused, or data is missing. */
  "critical",
  /** Reports are stored and queries are answered, but one more failure may change that. */
  "warning",
  /** Nothing is wrong yet, or the problem is temporary. */
  "notice",
] as const;

/** See {@link severities}. */
export type Severity = (typeof severities)[number];

/** The kinds of findings. Programs depend on these names, so their meanings never change. */
export const findingKinds = [
  "reports_refused",
  "store_unavailable",
  "shard_unavailable",
  "clock_off",
  "broker_down",
  "broker_impaired",
  "copies_missing",
  "data_damaged",
  "state_damaged",
  "state_unadopted",
  "no_leader",
  "zone_majority",
  "log_unusable",
  "ring_change_hangs",
  "certificate_ends",
  "backup_failed",
  "backup_missing",
  "not_a_member",
  "host_list",
  "broker_isolated",
  "hosts_unheard",
  "sender_late",
  "hosts_unwatched",
  "hosts_silent",
  "hosts_suspect",
  "hosts_alert",
  "hosts_mixed",
  "hosts_series_limit",
  "hosts_scraping",
  "broker_alert",
  "rule_file",
  "alert_evaluation",
  "alert_routing",
  "alert_delivery",
  "config_unusable",
  "connection_limit",
  "writes_refused",
  "samples_rejected",
  "outliers_marked",
  "broker_silent",
  "broker_refusing",
  "versions_differ",
  "setting_ignored",
  "name_refused",
  "samples_collide",
  "ha_pair_unconfigured",
  "ha_group_limit",
  "retention_pending",
  "config_unconfirmed",
  "restart_needed",
  "store_at_risk",
  "store_filling",
  "store_migrating",
  "starting",
  "draining",
] as const;

/** See {@link findingKinds}. */
export type FindingKind = (typeof findingKinds)[number];

/**
 * Something about a broker or its cluster that an operator should know of. All texts begin in lower case and end without a full stop.
 * The console translates them with its `finding-phrases.ts`.
 */
export interface Finding {
  readonly kind: FindingKind;
  readonly severity: Severity;
  /** What is wrong: `broker mon-3 is down`. */
  readonly summary: string;
  /** The consequence for reports, queries or the cluster; empty if the summary already states it. */
  readonly meaning: string;
  /** What to do about it; empty if it resolves by itself. */
  readonly remedy: string;
  /** The ids of the brokers that it is about; empty if it is about the broker that reports it. */
  readonly brokerIds: readonly string[];
  /** The cause of the rejections that it is about. */
  readonly rejectionCause?: string;
}

/** Whether a finding is about monitored hosts, and not about the broker and its cluster. */
export function isAboutHosts({ kind }: Pick<Finding, "kind">): boolean {
  return kind.startsWith("hosts_");
}

/** A finding in one line. */
export function findingText({ summary, meaning }: Pick<Finding, "summary" | "meaning">): string {
  return meaning === "" ? summary : `${summary}: ${meaning}`;
}
