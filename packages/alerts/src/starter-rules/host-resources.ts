import { hostResourceQueries } from "@mon/promql/host-resources";
import { mountPointLabels } from "@mon/promql/internal";
import type { StarterRule } from "./rule.ts";
import { bySign, counted, duration, percentage } from "./value-text.ts";

const { cpu, memory, disk } = hostResourceQueries();
const mountPoint = `{{ or ${mountPointLabels.map((label) => `$labels.${label}`).join(" ")} }}`;
/** Telegraf's series have no `instance`. */
const host = "{{ or $labels.instance $labels.host }}";

const copied = (series: string, from: string, to: string, pattern = "(.+)"): string =>
  `label_replace(${series}, "${to}", "$1", "${from}", "${pattern}")`;

/**
 * Returns a clause that drops node_exporter's result where mon-agent reports the same resource of the same machine. An exporter belongs
 * to the machine that its `instance` names without the port, or to the one with its `nodename`. The labels of the results do not change.
 *
 * @param ofExporter - selects an exporter's series of the resource
 * @param ofAgent - selects the agent's
 * @param part - the label that tells a machine's resources apart
 */
function unlessDuplicate(ofExporter: string, ofAgent: string, part?: string): string {
  const on = (labels: string): string => `on (${part === undefined ? labels : `${labels}, ${part}`})`;
  const nodeNames = 'topk by (instance, job) (1, node_uname_info{nodename!~"localhost.*"})';
  const byAddress = copied(ofExporter, "instance", "nodename", "(.+?)(:[0-9]+)?");
  const byName = `${ofExporter} * on (instance, job) group_left (nodename) ${nodeNames}`;
  const agents = copied(ofAgent, "instance", "nodename");
  // An agent's series has no job, so the clause cannot drop the agent's own result.
  return `unless ${on("instance, job")} ((${byAddress} or ${byName}) and ${on("nodename")} ${agents})`;
}

const agentDisks =
  'system_filesystem_utilization_ratio{system_filesystem_state="used",system_filesystem_mode!="ro",job=""}';
const once = {
  disk: unlessDuplicate(
    'node_filesystem_size_bytes{job!=""}',
    copied(agentDisks, "system_filesystem_mountpoint", "mountpoint"),
    "mountpoint",
  ),
  memory: unlessDuplicate(
    'node_memory_MemTotal_bytes{job!=""}',
    'system_memory_utilization_ratio{system_memory_state="used",job=""}',
  ),
  cpu: unlessDuplicate(
    'node_cpu_seconds_total{cpu="0",mode="idle",job!=""}',
    'system_cpu_utilization_ratio{cpu_mode="busy",job=""}',
  ),
};

/** Rules about a host's disks, memory, CPUs, clock and send buffer. */
export const hostResourceRules: readonly StarterRule[] = [
  {
    alert: "HostDiskFull",
    expr: `${disk} > 0.95 ${once.disk}`,
    for: "5m",
    severity: "critical",
    summary: `${mountPoint} of ${host} is ${percentage} full`,
  },
  {
    alert: "HostMemoryFull",
    expr: `1 - ${memory} < 0.05 ${once.memory}`,
    for: "5m",
    severity: "warning",
    summary: `${host} has ${percentage} of its memory left`,
  },
  {
    alert: "HostCpuBusy",
    expr: `${cpu} > 0.95 ${once.cpu}`,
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
