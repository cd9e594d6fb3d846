import { type RejectionEffect, rejectionCauses } from "@mon/store/internal";
import type { StarterRule } from "./rule.ts";
import { duration } from "./value-text.ts";

/**
 * Selects the senders whose rejections have continued for a minute, the last within five. The broker restores both gauges after a
 * restart, whereas the rate of a counter would end the alert then, and would miss senders that write rarely.
 */
function lasting(matchers: string): string {
  return `mon_rejection_span_seconds{${matchers}} >= 1m and mon_rejection_age_seconds < 5m`;
}

/** Prints the alert's reason and its remedy. Both are in the summary, because chat messages show nothing else. */
function advice(effect: RejectionEffect): string {
  const branches = [...rejectionCauses]
    .filter(([, cause]) => cause.effect === effect)
    .map(([name, { title, remedy }]) => `{{ if eq $labels.reason "${name}" }}(${title}): ${remedy}{{ end }}`);
  return branches.join("");
}

/** Rules about the writes that a broker receives. */
export const intakeRules: readonly StarterRule[] = [
  {
    alert: "MonReportsRefused",
    expr: lasting('effect="refused", reason!="restarting"'),
    severity: "warning",
    summary: `broker {{ $labels.instance }} refuses writes from {{ $labels.sender }} ${advice("refused")}`,
  },
  {
    alert: "MonSamplesRejected",
    expr: lasting('effect="rejected", protocol!="import"'),
    severity: "warning",
    summary: `broker {{ $labels.instance }} rejects samples from {{ $labels.sender }} ${advice("rejected")}`,
  },
  {
    alert: "MonOutliersMarked",
    expr: lasting('effect="marked", protocol!="import"'),
    severity: "info",
    summary: `broker {{ $labels.instance }} stores and marks samples from {{ $labels.sender }} ${advice("marked")}`,
  },
  {
    // Only the brokers that receive or store a series notice this, and the alert tells the others.
    alert: "MonSeriesShared",
    expr: "mon_intake_series_shared > 0",
    severity: "info",
    summary:
      "broker {{ $labels.instance }} sees several senders in one series of {{ $labels.sender }}, so its rates are wrong: give each a label of its own; in OpenTelemetry, set service.instance.id",
  },
  {
    alert: "MonAgentRefused",
    expr: "mon_agents_refused > 0",
    for: "1m",
    severity: "warning",
    summary:
      "broker {{ $labels.instance }} refuses an agent of {{ $labels.sender }}, because another agent writes the same series",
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
