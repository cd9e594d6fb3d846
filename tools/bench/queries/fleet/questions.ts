import type { QueryRange } from "@mon/promql";
import { type Fleet, instanceOf } from "./workload.ts";

/** One request to the query API. */
export type Request =
  | { readonly kind: "range"; readonly query: string; readonly range: QueryRange }
  | { readonly kind: "instant"; readonly query: string; readonly timeMs: number }
  | { readonly kind: "instances"; readonly query: string; readonly range: QueryRange };

/** What a person or a rule wants to know. A dashboard takes several requests. */
export interface Question {
  readonly name: string;
  readonly requests: readonly Request[];
}

const panels = [
  "sum by (mode) (rate(node_cpu_seconds_total{HOST}[5m]))",
  "node_load1{HOST}",
  "node_memory_MemTotal_bytes{HOST} - node_memory_MemAvailable_bytes{HOST}",
  "rate(node_network_receive_bytes_total{HOST}[5m])",
  "rate(node_network_transmit_bytes_total{HOST}[5m])",
  "rate(node_disk_written_bytes_total{HOST}[5m])",
  "node_filesystem_avail_bytes{HOST} / node_filesystem_size_bytes{HOST}",
  "rate(node_context_switches_total{HOST}[5m])",
  "node_procs_running{HOST}",
  "node_sockstat_TCP_inuse{HOST}",
];

/** Nine ordinary questions about a fleet. Ranges cover all of its history unless the name says otherwise. */
export function questionsOf(fleet: Fleet): Question[] {
  const endMs = Math.floor(fleet.endMs / 300_000) * 300_000;
  const allMs = fleet.scrapes * fleet.intervalMs - 600_000;
  const [step, window] = allMs > 48 * 3_600_000 ? [3_600_000, "1h"] : [300_000, "5m"];
  const rangeOf = (lengthMs: number, stepMs: number): QueryRange => ({
    startMs: endMs - lengthMs,
    endMs,
    stepMs,
  });
  const range = (query: string, lengthMs = allMs, stepMs = step): Request => ({
    kind: "range",
    query,
    range: rangeOf(lengthMs, stepMs),
  });
  const instant = (query: string): Request => ({ kind: "instant", query, timeMs: endMs });
  const idle = 'node_cpu_seconds_total{mode="idle"}';
  return Object.entries<Request[]>({
    "load of each host": [range("node_load1")],
    "top 5 by memory": [range("topk(5, 1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes)")],
    "CPU by region": [range(`1 - avg by (region) (rate(${idle}[${window}]))`)],
    "traffic of the fleet": [range(`sum(rate(node_network_receive_bytes_total[${window}]))`)],
    "10 panels of one host": panels.map((panel) =>
      range(panel.replaceAll("HOST", `instance="${instanceOf(7)}"`), allMs, 120_000),
    ),
    "CPU of each host, last hour": [range(`1 - avg by (instance) (rate(${idle}[5m]))`, 3_600_000, 60_000)],
    "rule: disk full in a day": [instant("predict_linear(node_filesystem_avail_bytes[6h], 86400)")],
    "rule: CPU now": [instant(`avg by (instance) (rate(${idle}[5m]))`)],
    "list of instances": [{ kind: "instances", query: "node_load1", range: rangeOf(allMs, step) }],
  }).map(([name, requests]) => ({ name, requests }));
}

/** The path of a request, with its parameters. */
export function pathOf(request: Request): string {
  const { kind, query } = request;
  if (kind === "instant")
    return `/api/v1/query?${new URLSearchParams({ query, time: `${request.timeMs / 1_000}` })}`;
  const { startMs, endMs, stepMs } = request.range;
  const times = { start: `${startMs / 1_000}`, end: `${endMs / 1_000}` };
  return kind === "range"
    ? `/api/v1/query_range?${new URLSearchParams({ query, ...times, step: `${stepMs / 1_000}` })}`
    : `/api/v1/label/instance/values?${new URLSearchParams({ "match[]": query, ...times })}`;
}
