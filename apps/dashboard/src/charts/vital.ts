import { hostResourceQueries } from "@mon/promql/host-resources";
import type { Unit } from "../i18n/unit.ts";

/** Label names with their values. */
export type Labels = ReadonlyMap<string, string>;

/** A figure that every machine has, whichever program reports it. */
export interface Vital {
  readonly id: "cpu" | "memory" | "load" | "network";
  readonly title: string;
  /** A host has the figure when it has one of these metrics. */
  readonly names: readonly string[];
  readonly unit: Unit;
  /** The least end of its axis; null to follow the data alone. */
  readonly axisMax: number | null;
}

/** Vitals that have a chart. */
export const CHART_VITALS: readonly Vital[] = [
  {
    id: "cpu",
    title: "CPU",
    names: ["system_cpu_utilization_ratio", "node_cpu_seconds_total", "system_cpu_time_seconds_total"],
    unit: "ratio",
    axisMax: 1,
  },
  {
    id: "memory",
    title: "Memory",
    names: ["system_memory_utilization_ratio", "node_memory_MemAvailable_bytes", "system_memory_usage_bytes"],
    unit: "ratio",
    axisMax: 1,
  },
  {
    id: "load",
    title: "Load, 1 min",
    names: ["system_cpu_load_average_1m", "node_load1", "system_cpu_load_average_1m_ratio"],
    unit: "none",
    axisMax: 1,
  },
  {
    id: "network",
    title: "Network, in and out",
    names: ["system_network_io_bytes_total", "node_network_receive_bytes_total"],
    unit: "bytes/s",
    axisMax: null,
  },
];

/** A step is about as long as the interval of the samples, and a rate needs two samples. */
const RATE_STEPS = 3;

/**
 * The query for the lines of one host. Their names are in the label `line`.
 *
 * @param isAlone - whether the chart shows no other host; only then has the network a line for each direction
 */
export function vitalQuery(vital: Vital, hostId: string, stepMs: number, isAlone: boolean): string {
  const query = hostResourceQueries({
    matchers: `__host__=${JSON.stringify(hostId)}`,
    meanRange: `${stepMs}ms`,
    rateRange: `${RATE_STEPS * stepMs}ms`,
  })[vital.id];
  if (vital.id !== "network") return `max(${query})`;
  if (!isAlone) return `max(sum without (direction) (${query}))`;
  const received = `label_replace(${query}, "line", "received", "direction", "receive")`;
  return `max by (line) (label_replace(${received}, "line", "sent", "direction", "transmit"))`;
}
