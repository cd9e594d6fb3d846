import { minute, type Scenario, steady, stepMs } from "./scenario.ts";

export const clusterScenarios: readonly Scenario[] = [
  {
    alert: "MonMembersDiffer",
    series: { mon_raft_divergences_total: steady(0, 1) },
    firesMs: 0,
    summaries: [
      [1, "broker b1 found within the last hour that the replicated state differs between brokers"],
    ],
  },
  // It fires from the first evaluation on.
  {
    alert: "MonWatchdog",
    series: {},
    firesMs: -2 * minute,
    summaries: [[1, "this alert always fires, to show that alerting works"]],
  },
  {
    alert: "MonBrokerDown",
    series: { 'mon_cluster_member_up{broker="b2"}': steady(1, 0) },
    firesMs: stepMs,
    summaries: [[0, "broker b2 is down"]],
  },
  {
    alert: "MonBrokerImpaired",
    series: { 'mon_cluster_member_impaired{broker="b2",cause="disk_hung"}': steady(0, 1) },
    firesMs: stepMs,
    summaries: [[1, "broker b2 runs, but is impaired: disk_hung"]],
  },
  {
    alert: "MonNoLeader",
    series: { mon_raft_leader_known: steady(1, 0) },
    firesMs: 30_000,
    summaries: [[0, "the brokers have no leader, and cannot agree on changes"]],
  },
  {
    alert: "MonElections",
    series: { mon_raft_term: (ms) => Math.max(0, Math.floor(ms / minute)) },
    firesMs: 4 * minute,
    summaries: [[4, "the brokers held 4 leader elections within 15 minutes"]],
  },
  {
    alert: "MonClusterSplit",
    series: { mon_cluster_partitions_total: steady(0, 1), mon_raft_second_leaders_total: steady(0, 0) },
    firesMs: 0,
    summaries: [[1, "some brokers did not reach each other within the last 15 minutes"]],
  },
  {
    alert: "MonCopiesMissing",
    series: { mon_copies_min: steady(2, 1), mon_copies_wanted: steady(2, 2) },
    firesMs: 5 * minute,
    summaries: [
      [0, "some data may have no reachable copy"],
      [1, "some data has 1 reachable copy, which is fewer than configured"],
    ],
  },
  {
    alert: "MonResultsPartial",
    series: { mon_rules_partial: steady(0, 4) },
    firesMs: 15_000,
    summaries: [
      [1, "query results are partial, so 1 rule cannot resolve alerts or record series"],
      [4, "query results are partial, so 4 rules cannot resolve alerts or record series"],
    ],
  },
  {
    alert: "MonTargetsUnscraped",
    series: { 'mon_targets_unscraped{scrape_group="main"}': steady(0, 6) },
    firesMs: 15_000,
    summaries: [
      [1, "no agent scrapes 1 target of scrape group main"],
      [5000, "no agent scrapes 5000 targets of scrape group main"],
    ],
  },
];
