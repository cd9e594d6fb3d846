import type { StarterRule } from "./rule.ts";
import { duration } from "./value-text.ts";

/** Rules about the writes that a broker receives. */
export const intakeRules: readonly StarterRule[] = [
  {
    alert: "MonReportsRefused",
    expr: "rate(mon_intake_reports_refused_total[5m]) > 0",
    for: "1m",
    severity: "warning",
    summary: "broker {{ $labels.instance }} has refused reports within the last 5 minutes",
  },
  {
    alert: "MonSamplesRejected",
    expr: "sum by (instance) (rate(mon_intake_rejections_total[5m])) > 0",
    for: "5m",
    severity: "warning",
    summary: "broker {{ $labels.instance }} has rejected samples within the last 5 minutes",
  },
  {
    alert: "MonAcksSlow",
    expr: "histogram_quantile(0.95, sum by (instance, le) (rate(mon_intake_ack_duration_seconds_bucket[5m]))) > 1",
    for: "5m",
    severity: "warning",
    summary: `broker {{ $labels.instance }} takes ${duration} or longer to acknowledge the slowest 5% of writes`,
  },
  {
    alert: "MonThroughputFallen",
    expr: "rate(mon_intake_samples_total[5m]) < 0.5 * (rate(mon_intake_samples_total[30m] offset 10m) > 10)",
    for: "5m",
    severity: "warning",
    summary: "broker {{ $labels.instance }} stores less than half as many samples as before",
  },
];
