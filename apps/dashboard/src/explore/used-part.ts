/**
 * A metric that divides a resource into parts, such as the modes of a CPU. The parts add up to a constant, so combining all of them
 * says nothing about the use of the resource.
 */
export interface DividedMetric {
  /** The labels that name the part, in the conventions of different senders. */
  readonly labels: readonly string[];
  /** Matchers for the parts that are in use. Each series takes the first alternative that it has. */
  readonly used: readonly string[];
}

const openTelemetryCpu = 'cpu_mode!~"idle|iowait", state!~"idle|wait"';

function byState(label: string): DividedMetric {
  return { labels: [label, "state"], used: [`${label}=~"used|", state=~"used|"`] };
}

export const DIVIDED_METRICS: ReadonlyMap<string, DividedMetric> = new Map([
  ["node_cpu_seconds_total", { labels: ["mode"], used: ['mode!~"idle|iowait"'] }],
  // Windows counts interrupts as a part of the privileged time.
  ["windows_cpu_time_total", { labels: ["mode"], used: ['mode=~"user|privileged"'] }],
  ["system_cpu_time_seconds_total", { labels: ["cpu_mode", "state"], used: [openTelemetryCpu] }],
  // mon-agent also reports the sum of the busy modes.
  [
    "system_cpu_utilization_ratio",
    { labels: ["cpu_mode", "state"], used: ['cpu_mode="busy"', openTelemetryCpu] },
  ],
  ...["memory", "filesystem", "paging"].flatMap((resource) =>
    ["usage_bytes", "utilization_ratio"].map(
      (figure) => [`system_${resource}_${figure}`, byState(`system_${resource}_state`)] as const,
    ),
  ),
]);
