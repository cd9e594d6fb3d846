import { hostResourceQueries, mountPointLabels } from "@mon/promql/host-resources";
import type { StarterRule } from "./rule.ts";
import { bySign, counted, duration, percentage } from "./value-text.ts";

const { cpu, memory, disk } = hostResourceQueries();
const mountPoint = `{{ or ${mountPointLabels.map((label) => `$labels.${label}`).join(" ")} }}`;
/** Telegraf's series have no `instance`. */
const host = "{{ or $labels.instance $labels.host }}";

/** Rules about a host's disks, memory, CPUs, clock and send buffer. */
export const hostResourceRules: readonly StarterRule[] = [
  {
    alert: "HostDiskFull",
    expr: `${disk} > 0.95`,
    for: "5m",
    severity: "critical",
    summary: `${mountPoint} of ${host} is ${percentage} full`,
  },
  {
    alert: "HostMemoryFull",
    expr: `1 - ${memory} < 0.05`,
    for: "5m",
    severity: "warning",
    summary: `${host} has ${percentage} of its memory left`,
  },
  {
    alert: "HostCpuBusy",
    expr: `${cpu} > 0.95`,
    for: "15m",
    severity: "warning",
    summary: `the CPUs of ${host} are ${percentage} busy`,
  },
  {
    alert: "HostClockOff",
    expr: "mon_host_clock_offset_seconds > 10 or mon_host_clock_offset_seconds < -10",
    for: "5m",
    severity: "warning",
    summary: `the clock of {{ $labels.instance }} is ${duration} ${bySign({ negative: "behind", positive: "ahead of" })} its broker's`,
  },
  {
    alert: "HostReportsLost",
    expr: "mon_host_reports_dropped_total unless mon_host_reports_dropped_total == last_over_time(mon_host_reports_dropped_total[1d] offset 10m)",
    severity: "warning",
    summary: `the sender on {{ $labels.instance }} has dropped ${counted("report", "reports")} since it started`,
  },
];
