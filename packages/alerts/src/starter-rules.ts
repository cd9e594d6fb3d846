import { hostResourceQueries } from "@mon/promql/host-resources";

const { cpu, memory, disk } = hostResourceQueries();

/** Base URL of the runbook. With an alert's name appended, the text fragment scrolls the browser to that alert. */
const runbook = "https://github.com/mon-broker/mon/blob/main/docs/alerts.md#starter-rules:~:text=";

/** Adds a `runbook_url` annotation to each alert of a rule file. */
function withRunbooks(text: string): string {
  return text.replace(
    /- alert: (\w+)\n[\s\S]*?annotations: \{ /g,
    (rule, name: string) => `${rule}runbook_url: "${runbook}${name}", `,
  );
}

/**
 * The built-in rule files of a broker. Each alert has a paragraph in `docs/alerts.md`.
 *
 * The `broker` and `cluster` rules read a broker's own metrics, and the `hosts` rules read stored series.
 */
export const starterRules: Readonly<Record<"broker" | "cluster" | "hosts", string>> = {
  /** Each broker evaluates these rules on its own metrics. */
  broker: withRunbooks(`
groups:
  - name: broker
    rules:
      - alert: MonNotReady
        expr: mon_ready == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "broker {{ $labels.instance }} refuses reports" }
      - alert: MonStoreUnavailable
        expr: mon_store_available == 0
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "the store of broker {{ $labels.instance }} takes no writes" }
      - alert: MonStoreDamaged
        expr: mon_store_damages > 0
        labels: { severity: warning }
        annotations: { summary: "the store of broker {{ $labels.instance }} has {{ $value }} damages" }
      - alert: MonDiskFull
        expr: mon_disk_free_bytes / mon_disk_size_bytes < 0.1
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "the disk of broker {{ $labels.instance }} has {{ $value | humanizePercentage }} left" }
      - alert: MonRedisFull
        expr: mon_redis_memory_bytes / (mon_redis_memory_bytes_max > 0) > 0.9
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "Redis at {{ $labels.server }} is {{ $value | humanizePercentage }} full" }
      - alert: MonBackupLate
        expr: mon_backup_age_seconds > 2 * mon_backup_interval_seconds
        labels: { severity: warning }
        annotations: { summary: "the last backup of broker {{ $labels.instance }} is {{ $value | humanizeDuration }} old" }
      - alert: MonBackupMissing
        expr: mon_backup_failures_total > 0 and mon_backup_interval_seconds unless mon_backup_age_seconds
        labels: { severity: warning }
        annotations: { summary: "broker {{ $labels.instance }} has no backup: {{ $value }} attempts failed" }
      - alert: MonCertificateExpires
        expr: mon_certificate_remaining_seconds < 7 * 86400
        labels: { severity: warning }
        annotations: { summary: "a certificate of broker {{ $labels.instance }} expires in {{ $value | humanizeDuration }}" }
      - alert: MonMembersDiffer
        expr: increase(mon_raft_divergences_total[1h]) > 0
        labels: { severity: critical }
        annotations: { summary: "broker {{ $labels.instance }} saw members differ in the cluster's state within the last hour" }
      - alert: ManyHostsSilent
        expr: mon_hosts_alarm > 0
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} hosts of broker {{ $labels.instance }} fell silent at once" }
      - alert: MonReportsRefused
        expr: rate(mon_intake_reports_refused_total[5m]) > 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "broker {{ $labels.instance }} refuses {{ $value | humanize }} reports a second" }
      - alert: MonSamplesRejected
        expr: sum by (instance) (rate(mon_intake_rejections_total[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "broker {{ $labels.instance }} rejects {{ $value | humanize }} samples a second" }
      - alert: MonAcksSlow
        expr: histogram_quantile(0.95, sum by (instance, le) (rate(mon_intake_ack_duration_seconds_bucket[5m]))) > 1
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "one report in twenty waits {{ $value | humanizeDuration }} for broker {{ $labels.instance }}" }
      - alert: MonThroughputFallen
        expr: rate(mon_intake_samples_total[5m]) < 0.5 * (rate(mon_intake_samples_total[30m] offset 10m) > 10)
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "broker {{ $labels.instance }} gets less than half of the samples that it got before" }
`),
  /** Only the broker that owns the group evaluates these rules. */
  cluster: withRunbooks(`
groups:
  - name: cluster
    rules:
      - alert: MonWatchdog
        expr: vector(1)
        labels: { severity: none }
        annotations: { summary: "alerts reach you" }
      - alert: MonBrokerDown
        expr: max without (instance) (mon_cluster_members_unreachable) > 0
        for: 15s
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} brokers of the cluster are down" }
      - alert: MonNoLeader
        expr: max without (instance) (mon_raft_leader_known) == 0
        for: 30s
        labels: { severity: critical }
        annotations: { summary: "the brokers have no leader, and cannot agree on changes" }
      - alert: MonElections
        expr: max without (instance) (changes(mon_raft_term[15m])) > 3
        labels: { severity: warning }
        annotations: { summary: "the brokers elected a leader {{ $value }} times within 15 minutes" }
      - alert: MonClusterSplit
        expr: >-
          max without (instance) (
            increase(mon_cluster_partitions_total[15m]) + increase(mon_raft_second_leaders_total[15m])
          ) > 0
        labels: { severity: critical }
        annotations: { summary: "some brokers did not reach each other within the last 15 minutes" }
      - alert: MonCopiesMissing
        expr: max without (instance) (mon_copies_min < mon_copies_wanted)
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "some data has {{ $value }} copies, which is fewer than wanted" }
`),
  hosts: withRunbooks(`
groups:
  - name: hosts
    rules:
      - alert: HostDown
        expr: mon_host_up == 0
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} is down" }
      - alert: ManyHostsDown
        expr: count(mon_host_up == 0) > 5 and count(mon_host_up == 0) > 0.2 * count(mon_host_up)
        labels: { severity: critical }
        annotations: { summary: "{{ $value }} hosts are down at once" }
      - alert: TargetDown
        expr: up == 0 unless mon_target_muted
        for: 2m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} of job {{ $labels.job }} cannot be scraped" }
  - name: host-resources
    interval: 1m
    rules:
      - alert: HostDiskFull
        expr: '${disk} > 0.95'
        for: 5m
        labels: { severity: critical }
        annotations: { summary: "{{ or $labels.mountpoint $labels.system_filesystem_mountpoint }} of {{ $labels.instance }} is {{ $value | humanizePercentage }} full" }
      - alert: HostMemoryFull
        expr: '1 - ${memory} < 0.05'
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its memory left" }
      - alert: HostCpuBusy
        expr: '${cpu} > 0.95'
        for: 15m
        labels: { severity: warning }
        annotations: { summary: "the processors of {{ $labels.instance }} are {{ $value | humanizePercentage }} busy" }
      - alert: HostClockOff
        expr: mon_host_clock_offset_seconds > 10 or mon_host_clock_offset_seconds < -10
        for: 5m
        labels: { severity: warning }
        annotations: { summary: "the clock of {{ $labels.instance }} differs from its broker's by {{ $value | humanizeDuration }}" }
      - alert: HostReportsLost
        expr: >-
          mon_host_reports_dropped_total
            unless mon_host_reports_dropped_total == last_over_time(mon_host_reports_dropped_total[1d] offset 10m)
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} drops reports: {{ $value }} since its start" }
`),
};
