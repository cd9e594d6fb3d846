import { minute, type Scenario, steady } from "./scenario.ts";

export const hostStateScenarios: readonly Scenario[] = [
  {
    alert: "MonBrokerIsolated",
    series: { mon_broker_isolated: steady(0, 1), mon_hosts_alarm: steady(0, 6) },
    firesMs: 15_000,
    summaries: [[1, "broker b1 reaches neither other brokers nor hosts"]],
  },
  {
    alert: "ManyHostsSilent",
    series: { mon_hosts_alarm: steady(0, 6) },
    firesMs: 0,
    summaries: [
      [1, "1 host of broker b1 stopped reporting"],
      [5000, "5000 hosts of broker b1 stopped reporting"],
    ],
  },
  {
    alert: "MonHostsUnwatched",
    series: { mon_hosts_unwatched: steady(0, 6) },
    firesMs: minute,
    summaries: [[1, "broker b1 has reached its limit of hosts, and does not watch 1 machine"]],
  },
  {
    alert: "HostDown",
    series: { mon_host_up: steady(1, 0) },
    firesMs: 0,
    summaries: [[0, "b1 is down"]],
  },
  {
    alert: "ManyHostsDown",
    series: Object.fromEntries(
      Array.from({ length: 20 }, (_, i) => [`mon_host_up{instance="h${i}"}`, steady(1, i < 6 ? 0 : 1)]),
    ),
    firesMs: 0,
    summaries: [
      [6, "6 hosts are down"],
      [5000, "5000 hosts are down"],
    ],
  },
  {
    alert: "SenderLate",
    series: { 'mon_sender_late_hosts{sender="Prometheus at 127.0.0.1"}': steady(0, 20) },
    firesMs: 0,
    summaries: [[20, "Prometheus at 127.0.0.1, the sender of 20 hosts, is silent or far behind"]],
  },
  {
    alert: "TargetDown",
    series: { 'up{job="node"}': steady(1, 0) },
    firesMs: 2 * minute,
    summaries: [[0, "b1 of job node cannot be scraped"]],
  },
];
