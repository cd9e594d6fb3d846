import { readFileSync } from "node:fs";
import { Labels } from "@mon/promql";
import { describe, expect, it } from "vitest";
import { GroupEvaluator, MemoryRuleStore, parseRuleFile, starterRules } from "../src/index.ts";
import { parseMetric } from "../src/rule-test/series-notation.ts";

const page = readFileSync(new URL("../../../docs/alerts.md", import.meta.url), "utf8");
const settings = { externalLabels: Labels.empty, externalUrl: "" };
const stepMs = 15_000;
const minute = 60_000;

/** The value of a series as a function of the milliseconds since the failure began. Negative times are healthy. */
type Course = (ms: number) => number;

const steady =
  (before: number, after: number): Course =>
  (ms) =>
    ms < 0 ? before : after;
/** A counter that rises by `before` per second until the failure, and by `after` from then on. */
const rising =
  (before: number, after: number): Course =>
  (ms) =>
    1e6 + (ms / 1_000) * (ms < 0 ? before : after);

/** For each alert, a failure scenario and the time until the alert fires. */
const failures: Readonly<
  Record<string, { readonly series: Readonly<Record<string, Course>>; readonly firesMs: number }>
> = {
  MonNotReady: { series: { mon_ready: steady(1, 0) }, firesMs: minute },
  MonStoreUnavailable: { series: { mon_store_available: steady(1, 0) }, firesMs: 30_000 },
  MonStoreDamaged: { series: { mon_store_damages: steady(0, 1) }, firesMs: 0 },
  MonDiskFull: {
    series: { mon_disk_free_bytes: steady(50, 9), mon_disk_size_bytes: steady(100, 100) },
    firesMs: 5 * minute,
  },
  MonRedisFull: {
    series: { mon_redis_memory_bytes: steady(80, 91), mon_redis_memory_bytes_max: steady(100, 100) },
    firesMs: 5 * minute,
  },
  MonMembersDiffer: { series: { mon_raft_divergences_total: steady(0, 1) }, firesMs: 0 },
  MonBackupLate: {
    series: {
      mon_backup_age_seconds: steady(3_600, 7_201),
      mon_backup_interval_seconds: steady(3_600, 3_600),
    },
    firesMs: 0,
  },
  MonBackupMissing: {
    series: { mon_backup_failures_total: steady(0, 1), mon_backup_interval_seconds: steady(3_600, 3_600) },
    firesMs: 0,
  },
  ManyHostsSilent: { series: { mon_hosts_alarm: steady(0, 6) }, firesMs: 0 },
  MonCertificateExpires: { series: { mon_certificate_remaining_seconds: steady(7e5, 6e5) }, firesMs: 0 },
  MonReportsRefused: { series: { mon_intake_reports_refused_total: rising(0, 5) }, firesMs: minute + stepMs },
  MonSamplesRejected: {
    series: { 'mon_intake_rejections_total{reason="time"}': rising(0, 5) },
    firesMs: 5 * minute + stepMs,
  },
  MonAcksSlow: {
    series: {
      'mon_intake_ack_duration_seconds_bucket{le="0.1"}': rising(10, 0),
      'mon_intake_ack_duration_seconds_bucket{le="5"}': rising(10, 10),
      'mon_intake_ack_duration_seconds_bucket{le="+Inf"}': rising(10, 10),
    },
    firesMs: 5.5 * minute,
  },
  MonThroughputFallen: { series: { mon_intake_samples_total: rising(100, 1) }, firesMs: 7.5 * minute },
  // It fires from the first evaluation on.
  MonWatchdog: { series: {}, firesMs: -2 * minute },
  MonBrokerDown: { series: { mon_cluster_members_unreachable: steady(0, 1) }, firesMs: stepMs },
  MonNoLeader: { series: { mon_raft_leader_known: steady(1, 0) }, firesMs: 30_000 },
  MonElections: {
    series: { mon_raft_term: (ms) => Math.max(0, Math.floor(ms / minute)) },
    firesMs: 4 * minute,
  },
  MonClusterSplit: {
    series: { mon_cluster_partitions_total: steady(0, 1), mon_raft_second_leaders_total: steady(0, 0) },
    firesMs: 0,
  },
  MonCopiesMissing: {
    series: { mon_copies_min: steady(2, 1), mon_copies_wanted: steady(2, 2) },
    firesMs: 5 * minute,
  },
  HostDown: { series: { mon_host_up: steady(1, 0) }, firesMs: 0 },
  TargetDown: { series: { up: steady(1, 0) }, firesMs: 2 * minute },
  ManyHostsDown: {
    series: Object.fromEntries(
      Array.from({ length: 20 }, (_, i) => [`mon_host_up{instance="h${i}"}`, steady(1, i < 6 ? 0 : 1)]),
    ),
    firesMs: 0,
  },
  HostDiskFull: {
    series: { 'system_filesystem_utilization_ratio{system_filesystem_state="used"}': steady(0.9, 0.987) },
    firesMs: 5 * minute,
  },
  HostMemoryFull: {
    series: {
      system_memory_linux_available_bytes: steady(10, 4),
      system_memory_limit_bytes: steady(100, 100),
    },
    firesMs: 5 * minute,
  },
  HostClockOff: { series: { mon_host_clock_offset_seconds: steady(9, -11) }, firesMs: 5 * minute },
  HostReportsLost: { series: { mon_host_reports_dropped_total: steady(7, 8) }, firesMs: 0 },
  HostCpuBusy: {
    series: { 'system_cpu_utilization_ratio{cpu_mode="busy"}': steady(0.2, 0.99) },
    firesMs: 15 * minute,
  },
};

/** Failures of a host that reports under node_exporter's names. */
const ofNodeExporter: readonly [string, (typeof failures)[string]][] = [
  [
    "HostDiskFull",
    {
      series: { node_filesystem_avail_bytes: steady(10, 1), node_filesystem_size_bytes: steady(100, 100) },
      firesMs: 5 * minute,
    },
  ],
  [
    "HostMemoryFull",
    {
      series: { node_memory_MemAvailable_bytes: steady(10, 4), node_memory_MemTotal_bytes: steady(100, 100) },
      firesMs: 5 * minute,
    },
  ],
  [
    "HostCpuBusy",
    {
      series: { 'node_cpu_seconds_total{mode="idle"}': (ms) => 9_000 + Math.min(ms, -stepMs) / 1_000 },
      firesMs: 15 * minute,
    },
  ],
];

const groups = Object.values(starterRules).flatMap((text) => {
  const { groups: own, problems } = parseRuleFile(text);
  expect(problems).toEqual([]);
  return own;
});

describe("a starter rule", () => {
  it("has a failure here that it is tested with", () => {
    const names = groups.flatMap(({ rules }) => rules.map(({ name }) => name));
    expect(Object.keys(failures).sort()).toEqual(names.sort());
  });

  it.each([...Object.entries(failures), ...ofNodeExporter])(
    "%s fires for what it watches, and not before",
    async (name, { series, firesMs }) => {
      const store = new MemoryRuleStore();
      const group = groups.find(({ rules }) => rules.some((rule) => rule.name === name))!;
      const rules = group.rules.filter((rule) => rule.name === name);
      const evaluator = new GroupEvaluator({ ...group, rules }, { store, settings, monotonicNow: () => 0 });
      const beginMs = 45 * minute;
      const courses = Object.entries(series).map(([text, course]) => {
        const labels = parseMetric(text);
        return [labels.get("instance") === "" ? labels.with("instance", "b1") : labels, course] as const;
      });
      let firedMs: number | undefined;
      for (let atMs = 0; atMs <= beginMs + 20 * minute && firedMs === undefined; atMs += stepMs) {
        for (const [labels, course] of courses) store.add(labels, atMs, course(atMs - beginMs));
        // Earlier samples are stored for range functions, but evaluation is skipped to save time.
        if (atMs < beginMs - 2 * minute) continue;
        await evaluator.evaluate(atMs);
        expect(evaluator.rules[0]).toMatchObject({ lastError: "" });
        if (evaluator.alerts.some(({ state }) => state === "firing")) firedMs = atMs - beginMs;
      }
      expect(firedMs).toBe(firesMs);
      const { annotations } = evaluator.alerts[0]!;
      expect(annotations.get("summary")).not.toMatch(/error|<no value>/);
      expect(annotations.get("runbook_url")).toMatch(new RegExp(`^https://.*/docs/alerts\\.md#.*=${name}$`));
      expect(page).toContain(`\n| \`${name}\` `);
    },
  );
});
