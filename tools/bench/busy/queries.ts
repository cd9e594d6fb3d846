import { instanceOf, templates } from "../queries/fleet/workload.ts";
import type { LiveFleet, RecordedMetric } from "./live-fleet.ts";

/** A range query that ends now. */
export interface Query {
  readonly text: string;
  readonly hours: number;
  readonly stepSeconds: number;
  /** Checks the values of a response's last step, by instance, against what was written. */
  readonly isCorrect?: (last: ReadonlyMap<string, number>, fleet: LiveFleet) => boolean;
}

const dashboard = { hours: 6, stepSeconds: 60 } as const;
const diskBytes = constantOf("node_filesystem_size_bytes");
const memoryBytes = constantOf("node_memory_MemTotal_bytes");

/** Returns a query from an endless sequence: the four panels of one host, then those of another. */
export function panelQuery(index: number, hosts: number): Query {
  const instance = instanceOf(((index >> 2) * 37) % hosts);
  const host = `{instance="${instance}"}`;
  const panels: Query[] = [
    { ...dashboard, text: `sum by (mode) (rate(node_cpu_seconds_total${host}[5m]))` },
    { ...dashboard, text: `node_load1${host}` },
    { ...dashboard, text: `rate(node_network_receive_bytes_total${host}[5m])` },
    {
      ...dashboard,
      text: `node_filesystem_avail_bytes${host} / node_filesystem_size_bytes${host}`,
      isCorrect: (last, fleet) =>
        last.size === 1 &&
        wasSent(fleet, instance, "node_filesystem_avail_bytes", (last.get(instance) ?? 0) * diskBytes),
    },
  ];
  return panels[index % panels.length]!;
}

export const fleetQueries: readonly Query[] = [
  {
    ...dashboard,
    text: '1 - avg by (instance) (rate(node_cpu_seconds_total{mode="idle"}[5m]))',
    isCorrect: (last, { instances }) => instances.every((instance) => Number.isFinite(last.get(instance))),
  },
  {
    ...dashboard,
    text: "topk(5, 1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes)",
    // A host that is only in the stored history may still be within the look-back.
    isCorrect: (last, fleet) =>
      last.size === 5 &&
      [...last]
        .filter(([instance]) => fleet.instances.includes(instance))
        .every(([instance, used]) =>
          wasSent(fleet, instance, "node_memory_MemAvailable_bytes", (1 - used) * memoryBytes),
        ),
  },
  { ...dashboard, text: "sum by (region) (rate(node_network_receive_bytes_total[5m]))" },
];

export const expensiveQueries: readonly Query[] = [
  "sum by (mode) (rate(node_cpu_seconds_total[5m]))",
  "quantile_over_time(0.95, node_load1[6h])",
  'max_over_time(avg by (instance) (rate(node_cpu_seconds_total{mode!="idle"}[5m]))[1h:1m])',
].map((text) => ({ text, hours: 23, stepSeconds: 120 }));

/** Returns the values at the last step of a response, by instance. */
export function lastValues(body: string, endSeconds: number): Map<string, number> {
  const result: { metric: { instance: string }; values: [number, string][] }[] = JSON.parse(body).data.result;
  return new Map(
    result.flatMap(({ metric, values }) => {
      const [seconds, value] = values.at(-1)!;
      return seconds === endSeconds ? [[metric.instance, Number(value)] as const] : [];
    }),
  );
}

/** Any value of the run counts, because the newest ones may still have been in flight. */
function wasSent(fleet: LiveFleet, instance: string, metric: RecordedMetric, bytes: number): boolean {
  return fleet.sentValues(instance, metric).some((sent) => Math.abs(sent - bytes) < 1);
}

function constantOf(metric: string): number {
  return templates.find(({ labels }) => labels.get("__name__") === metric)!.value;
}
