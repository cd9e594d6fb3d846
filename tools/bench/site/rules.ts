import fs from "node:fs";
import { parseAllDocuments } from "yaml";

/** A group of a rule file. */
export interface RuleGroup {
  readonly name: string;
  readonly rules: readonly object[];
}

const alert = (name: string, expr: string): object => ({
  alert: name,
  expr,
  for: "5m",
  labels: { severity: "warning" },
  annotations: { summary: `${name} on {{ $labels.instance }}: {{ $value | humanize }}` },
});

/** The rules that a team typically writes for its node_exporters. */
const team: RuleGroup = {
  name: "team",
  rules: [
    {
      record: "instance:cpu_busy:ratio",
      expr: '1 - avg by (instance) (rate(node_cpu_seconds_total{mode="idle"}[5m]))',
    },
    {
      record: "instance:memory_available:ratio",
      expr: "node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes",
    },
    {
      record: "job:received_bytes:rate5m",
      expr: "sum by (job) (rate(node_network_receive_bytes_total[5m]))",
    },
    alert("TargetDown", "up == 0"),
    alert("CpuBusy", "instance:cpu_busy:ratio > 0.99"),
    alert("MemoryLow", "instance:memory_available:ratio < 0.01"),
    alert("DiskFillsUp", "predict_linear(node_filesystem_avail_bytes[1h], 4 * 3600) < -1e15"),
    alert("Rebooted", "changes(node_boot_time_seconds[15m]) > 100"),
  ],
};

/** Returns the team's group, and those of rule files or `PrometheusRule` manifests. */
export function ruleGroupsOf(files: readonly string[]): RuleGroup[] {
  const documents = files.flatMap((file) => [...parseAllDocuments(fs.readFileSync(file, "utf8"))]);
  const groups = documents.flatMap((document): RuleGroup[] => {
    const content = document.toJS();
    return (content?.spec ?? content)?.groups ?? [];
  });
  return [team, ...groups];
}
