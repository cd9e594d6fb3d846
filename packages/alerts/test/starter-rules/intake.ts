import { minute, rising, type Scenario, stepMs } from "./scenario.ts";

export const intakeScenarios: readonly Scenario[] = [
  {
    alert: "MonReportsRefused",
    series: { mon_intake_reports_refused_total: rising(0, 5) },
    firesMs: minute + stepMs,
    summaries: [[0.5, "broker b1 has refused reports within the last 5 minutes"]],
  },
  {
    alert: "MonSamplesRejected",
    series: { 'mon_intake_rejections_total{reason="time"}': rising(0, 5) },
    firesMs: 5 * minute + stepMs,
    summaries: [[0.5, "broker b1 has rejected samples within the last 5 minutes"]],
  },
  {
    alert: "MonAcksSlow",
    series: {
      'mon_intake_ack_duration_seconds_bucket{le="0.1"}': rising(10, 0),
      'mon_intake_ack_duration_seconds_bucket{le="5"}': rising(10, 10),
      'mon_intake_ack_duration_seconds_bucket{le="+Inf"}': rising(10, 10),
    },
    firesMs: 5.5 * minute,
    summaries: [
      [1.25, "broker b1 takes 1.25s or longer to acknowledge the slowest 5% of writes"],
      [90, "broker b1 takes 1m 30s or longer to acknowledge the slowest 5% of writes"],
    ],
  },
  {
    alert: "MonThroughputFallen",
    series: { mon_intake_samples_total: rising(100, 1) },
    firesMs: 7.5 * minute,
    summaries: [[0, "broker b1 stores less than half as many samples as before"]],
  },
];
