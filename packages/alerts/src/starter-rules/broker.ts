import { unlessImpaired } from "./cluster.ts";
import type { StarterRule } from "./rule.ts";
import { bySign, duration, percentage } from "./value-text.ts";

/** Invalid and abandoned queries are left out, because the broker's operator cannot fix them. */
const failedQueries =
  'sum by (instance) (increase(mon_query_errors_total{code!~"canceled|invalid_argument|not_found|permission_denied"}[5m]))';
const allQueries = "sum by (instance) (increase(mon_query_duration_seconds_count[5m]))";

const canaryFailure = [
  '{{ if eq $labels.step "write" }}cannot store its test samples',
  '{{ else if eq $labels.step "query" }}cannot query its test samples',
  "{{ else }}has lost or changed test samples that it had acknowledged{{ end }}",
].join("");

/** Rules about the broker process. */
export const brokerRules: readonly StarterRule[] = [
  {
    alert: "MonNotReady",
    // With these causes a broker gives up its readiness, but still accepts reports. With the others it may refuse them.
    expr: `mon_ready == 0 ${unlessImpaired('{cause=~"disk_.*|slow_responses"}')}`,
    for: "1m",
    severity: "critical",
    summary: "broker {{ $labels.instance }} refuses reports",
  },
  {
    alert: "MonCanaryFailing",
    expr: "mon_canary_consecutive_failures >= 2",
    severity: "critical",
    summary: `broker {{ $labels.instance }} ${canaryFailure}`,
  },
  {
    alert: "MonQueriesFailing",
    expr: `clamp_max((${failedQueries} >= 3) / ${allQueries}, 1) > 0.05`,
    for: "5m",
    severity: "warning",
    summary: `${percentage} of the queries to broker {{ $labels.instance }} fail`,
  },
  {
    alert: "MonCpuBusy",
    expr: "mon_cpu_utilization_ratio > 0.9",
    for: "10m",
    severity: "warning",
    summary: `broker {{ $labels.instance }} uses ${percentage} of the CPU time that it can get`,
  },
  {
    alert: "MonMemoryFull",
    expr: "mon_memory_utilization_ratio > 0.9",
    for: "5m",
    severity: "warning",
    summary: `broker {{ $labels.instance }} uses ${percentage} of its memory limit`,
  },
  {
    alert: "MonCertificateExpires",
    expr: "mon_certificate_remaining_seconds < 7 * 86400",
    severity: "warning",
    summary: `the certificate in {{ $labels.certificate }} of broker {{ $labels.instance }} ${bySign({ negative: `expired ${duration} ago`, positive: `expires in ${duration}` })}`,
  },
];
