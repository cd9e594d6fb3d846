import { twoDigits, whole } from "../figures.ts";
import type { Difference } from "../queries/fleet/answers.ts";
import { markdownTable } from "../table.ts";
import type { Load } from "./load.ts";
import { workload } from "./workload.ts";

/** How the servers answered a question. The lists have mon's figure, and then Prometheus's. */
export interface Comparison extends Difference {
  readonly name: string;
  readonly mediansMs: readonly number[];
  readonly cpuMs: readonly number[];
}

const MiB = 2 ** 20;

export function renderHistograms(
  loads: readonly Load[],
  comparisons: readonly Comparison[],
  runs: number,
): string {
  const { instances, handlers, services, buckets, intervalMs, spanMs } = workload;
  const row = (title: string, [own, other]: readonly number[]): string[] => [
    title,
    whole(own!),
    whole(other!),
    twoDigits(own! / other!),
  ];
  const ofLoads = (field: keyof Load, unit: number): number[] => loads.map((load) => load[field] / unit);
  const total = (field: keyof Difference): string =>
    whole(comparisons.reduce((sum, one) => sum + one[field], 0));
  const table = markdownTable(
    ["", "mon", "Prometheus", "ratio"],
    [
      ...comparisons.map(({ name, mediansMs }) => row(`${name}, ms`, mediansMs)),
      ...comparisons.map(({ name, cpuMs }) => row(`${name}, CPU ms`, cpuMs)),
      row("disk, MiB", ofLoads("diskBytes", MiB)),
      row("disk without write-ahead logs, MiB", ofLoads("compactedBytes", MiB)),
      row("loading, CPU seconds", ofLoads("cpuSeconds", 1)),
      row("loading, peak resident MiB", ofLoads("residentBytesMax", MiB)),
    ],
  );
  return `${instances} instances of ${services} services have ${handlers} native histograms each, with ${buckets} populated buckets and a sample every ${intervalMs / 1_000} s for ${spanMs / 3_600_000} hours.
Both servers receive them by remote write, five minutes of one instance at a time, and are then restarted. Each query sums rates over five
minutes. Its time is the median of ${runs} runs after one that warms up, without a cache of results. CPU times include the
background work of a server while the other one answers.

${table}

${total("different")} of ${total("values")} values differ between the servers. The tolerance is 1e-9 for shares, and 0.1% for quantiles, because Prometheus 2
interpolates them linearly.`;
}
