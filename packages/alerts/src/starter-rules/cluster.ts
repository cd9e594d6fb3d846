import type { StarterRule } from "./rule.ts";
import { counted } from "./value-text.ts";

/** Rules about the cluster that every member evaluates. */
export const memberRules: readonly StarterRule[] = [
  {
    alert: "MonMembersDiffer",
    expr: "increase(mon_raft_divergences_total[1h]) > 0",
    severity: "critical",
    summary:
      "broker {{ $labels.instance }} found within the last hour that the replicated state differs between brokers",
  },
];

/** The last two come from the other members, because the one that evaluates the rule may reach both sides of a partition. */
const splitSigns = [
  "increase(mon_cluster_partitions_total[15m])",
  "increase(mon_raft_second_leaders_total[15m])",
  "increase(mon_cluster_peer_partitions_total[15m])",
  "max_over_time(mon_cluster_broken_links[15m])",
];

/** Rules about the cluster that one member evaluates for all. */
export const clusterRules: readonly StarterRule[] = [
  {
    alert: "MonWatchdog",
    expr: "vector(1)",
    severity: "none",
    summary: "this alert always fires, to show that alerting works",
  },
  {
    alert: "MonBrokerDown",
    expr: "max without (instance) (mon_cluster_member_up) == 0",
    for: "15s",
    severity: "critical",
    summary: "broker {{ $labels.broker }} is down",
  },
  {
    alert: "MonBrokerImpaired",
    expr: "max without (instance) (mon_cluster_member_impaired) == 1",
    for: "15s",
    severity: "critical",
    summary: "broker {{ $labels.broker }} runs, but is impaired: {{ $labels.cause }}",
  },
  {
    alert: "MonNoLeader",
    expr: "max without (instance) (mon_raft_leader_known) == 0",
    for: "30s",
    severity: "critical",
    summary: "the brokers have no leader, and cannot agree on changes",
  },
  {
    alert: "MonElections",
    expr: "max without (instance) (changes(mon_raft_term[15m])) > 3",
    severity: "warning",
    summary: `the brokers held ${counted("leader election", "leader elections")} within 15 minutes`,
  },
  {
    alert: "MonClusterSplit",
    expr: `max without (instance) (${splitSigns.map((sign) => `${sign} > 0`).join(" or ")})`,
    severity: "critical",
    summary: "some brokers did not reach each other within the last 15 minutes",
  },
  {
    alert: "MonCopiesMissing",
    expr: "max without (instance) (mon_copies_min < mon_copies_wanted)",
    for: "5m",
    severity: "warning",
    summary: `some data {{ if lt $value 1.0 }}may have no reachable copy{{ else }}has ${counted("reachable copy", "reachable copies")}, which is fewer than configured{{ end }}`,
  },
  {
    alert: "MonResultsPartial",
    expr: "max without (instance) (mon_rules_partial) > 0",
    for: "15s",
    severity: "critical",
    summary: `query results are partial, so ${counted("rule", "rules")} cannot resolve alerts or record series`,
  },
  {
    alert: "MonTargetsUnscraped",
    expr: "max without (instance) (mon_targets_unscraped) > 0",
    for: "15s",
    severity: "critical",
    summary: `no agent scrapes ${counted("target", "targets")} of scrape group {{ $labels.scrape_group }}`,
  },
];

/** Returns the end of an expression that leaves the matching brokers to `MonBrokerImpaired`, which also names the cause. */
export function unlessImpaired(matchers: string): string {
  return `unless on (instance) label_replace(mon_cluster_member_impaired${matchers} == 1, "instance", "$1", "broker", "(.*)")`;
}
