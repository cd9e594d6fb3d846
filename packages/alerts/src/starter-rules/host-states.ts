import { unlessImpaired } from "./cluster.ts";
import type { StarterRule } from "./rule.ts";
import { counted } from "./value-text.ts";

/** Rules about the hosts that one broker watches. They read that broker's own metrics. */
export const hostWatchRules: readonly StarterRule[] = [
  {
    alert: "MonBrokerIsolated",
    expr: "mon_broker_isolated == 1",
    for: "15s",
    severity: "critical",
    summary: "broker {{ $labels.instance }} reaches neither other brokers nor hosts",
  },
  {
    alert: "ManyHostsSilent",
    // A broker with one of these causes does not learn in time of the reports that the others receive.
    expr: `mon_hosts_alarm > 0 unless mon_broker_isolated == 1 ${unlessImpaired('{cause=~"cpu_starved|slow_responses|one_way_link"}')}`,
    severity: "critical",
    summary: `${counted("host", "hosts")} of broker {{ $labels.instance }} stopped reporting`,
    summarizes: "HostDown",
  },
  {
    alert: "MonHostsUnwatched",
    expr: "mon_hosts_unwatched > 0",
    for: "1m",
    severity: "warning",
    summary: `broker {{ $labels.instance }} has reached its limit of hosts, and does not watch ${counted("machine", "machines")}`,
  },
];

/** Rules about hosts and scrape targets that are down. */
export const hostStateRules: readonly StarterRule[] = [
  {
    alert: "HostDown",
    expr: "mon_host_up == 0",
    severity: "critical",
    summary: "{{ $labels.instance }} is down",
  },
  {
    alert: "ManyHostsDown",
    expr: "count(mon_host_up == 0) > 5 and count(mon_host_up == 0) > 0.2 * count(mon_host_up)",
    severity: "critical",
    summary: `${counted("host is", "hosts are")} down`,
    summarizes: "HostDown",
  },
  {
    alert: "SenderLate",
    expr: "mon_sender_late_hosts > 0",
    severity: "critical",
    summary: `{{ $labels.sender }}, the sender of ${counted("host", "hosts")}, is silent or far behind`,
  },
  {
    alert: "TargetDown",
    expr: "up == 0 unless mon_target_muted",
    for: "2m",
    severity: "critical",
    summary: "{{ $labels.instance }} of job {{ $labels.job }} cannot be scraped",
  },
];
