import { minute, rising, type Scenario, steady, stepMs } from "./scenario.ts";

export const brokerScenarios: readonly Scenario[] = [
  {
    alert: "MonNotReady",
    series: { mon_ready: steady(1, 0) },
    firesMs: minute,
    summaries: [[0, "broker b1 refuses reports"]],
  },
  ...Object.entries({
    write: "broker b1 cannot store its test samples",
    query: "broker b1 cannot query its test samples",
    verify: "broker b1 has lost or changed test samples that it had acknowledged",
  }).map(
    ([step, summary]): Scenario => ({
      alert: "MonCanaryFailing",
      series: {
        [`mon_canary_consecutive_failures{step="${step}"}`]: (ms) => Math.max(0, Math.floor(ms / minute) + 1),
      },
      firesMs: minute,
      summaries: [[2, summary]],
    }),
  ),
  {
    alert: "MonQueriesFailing",
    series: {
      'mon_query_errors_total{code="unavailable"}': rising(0.1, 10),
      'mon_query_errors_total{code="invalid_argument"}': rising(3, 0),
      'mon_query_errors_total{code="canceled"}': rising(3, 0),
      mon_query_duration_seconds_count: rising(10, 10),
    },
    firesMs: 5 * minute + stepMs,
    summaries: [
      [0.051, "5.1% of the queries to broker b1 fail"],
      [1, "100% of the queries to broker b1 fail"],
    ],
  },
  {
    alert: "MonCpuBusy",
    series: { mon_cpu_utilization_ratio: steady(0.89, 0.95) },
    firesMs: 10 * minute,
    summaries: [[0.95, "broker b1 uses 95% of the CPU time that it can get"]],
  },
  {
    alert: "MonMemoryFull",
    series: { mon_memory_utilization_ratio: steady(0.89, 0.95) },
    firesMs: 5 * minute,
    summaries: [[0.95, "broker b1 uses 95% of its memory limit"]],
  },
  {
    alert: "MonCertificateExpires",
    series: { 'mon_certificate_remaining_seconds{certificate="tls.certFile"}': steady(7e5, 6e5) },
    firesMs: 0,
    summaries: [
      [-90, "the certificate in tls.certFile of broker b1 expired 1m 30s ago"],
      [518400, "the certificate in tls.certFile of broker b1 expires in 6d 0h 0m 0s"],
    ],
  },
];
