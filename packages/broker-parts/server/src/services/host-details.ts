import { nextQueryTurn } from "@mon/base/node";
import { queryRange, type SeriesSamples } from "@mon/promql";
import { hostResourceQueries } from "@mon/promql/host-resources";
import type { QueryView } from "@mon/query";
import {
  type HostResourcesRequest,
  mountPointOf,
  queryHostResources,
  queryOptionsOf,
  throwQueryError,
  vectorOf,
} from "./host-resources.ts";
import { HostsSource, hostLabel } from "./hosts-source.ts";

/** The figures of `mon.v1.FleetDetails`. A value is absent when the host has no metric for it. */
export interface HostDetails {
  readonly hostId: string;
  diskIo?: number;
  fullInMs?: number;
  fillingMountPoint?: string;
  bootMs?: number;
  reboots?: number;
  exporter?: string;
}

const minuteMs = 60_000;
const dayMs = 1_440 * minuteMs;
const uptimeNames = ["system_uptime_seconds", "system_uptime"];
const bootTimeNames = [
  "node_boot_time_seconds",
  "windows_system_boot_time_timestamp",
  "windows_system_system_up_time",
];
const buildNames = ["node_exporter_build_info", "windows_exporter_build_info"];
/** The metrics that the details need in addition to those of the resources. */
export const detailNames: readonly string[] = [...uptimeNames, ...bootTimeNames, ...buildNames];
const rebootRangeMs = 7 * dayMs;
/** A boot time moves by less than `jitterMs` when a clock is adjusted. A host's clock may be `skewMs` behind the timestamps. */
const boot = { jitterMs: 30_000, skewMs: 5 * minuteMs } as const;
/** A fall by `cleanUp` of a file system's size starts a new trend. */
const trend = {
  rangeMs: 360 * minuteMs,
  stepMs: 15 * minuteMs,
  pointsMin: 3,
  cleanUp: 0.05,
  horizonMs: 365 * dayMs,
} as const;

/** @throws {QueryError} QUERY_TOO_LARGE, QUERY_CANCELLED, and the errors of the store */
export async function queryHostDetails(
  view: QueryView,
  request: HostResourcesRequest,
): Promise<HostDetails[]> {
  const { hostIds, nowMs } = request;
  const hosts = new Map(hostIds.map((hostId): [string, HostDetails] => [hostId, { hostId }]));
  for (const { hostId, diskIo } of await queryHostResources(view, { ...request, resources: ["diskIo"] }))
    hosts.get(hostId)!.diskIo = diskIo!;

  const source = new HostsSource(view, hostIds, detailNames);
  for (const { labels } of await vectorOf(source, buildNames.join(" or "), nowMs, request)) {
    const program = labels.get("__name__").replace("_build_info", "");
    hosts.get(labels.get(hostLabel))!.exporter = `${program} ${labels.get("version").slice(0, 64)}`;
  }
  for (const { labels, value } of await vectorOf(
    source,
    [...bootTimeNames, ...uptimeNames].join(" or "),
    nowMs,
    request,
  )) {
    const host = hosts.get(labels.get(hostLabel))!;
    host.bootMs ??= bootMsOf(labels.get("__name__"), source.lastSeenMs.get(host.hostId)!, value);
    host.reboots = 0;
  }
  await countReboots(view, hosts, request);

  const range = { startMs: nowMs - trend.rangeMs, endMs: nowMs, stepMs: trend.stepMs };
  const options = { ...queryOptionsOf(request), lookBackMs: trend.stepMs };
  const disks = await queryRange(source, hostResourceQueries().disk, range, options).catch(throwQueryError);
  for (const series of disks.series) {
    const host = hosts.get(series.labels.get(hostLabel))!;
    const fullInMs = series.timestampsMs.at(-1) === nowMs ? timeUntilFull(series) : undefined;
    if (fullInMs === undefined || (host.fullInMs !== undefined && host.fullInMs <= fullInMs)) continue;
    host.fullInMs = fullInMs;
    host.fillingMountPoint = Number.isFinite(fullInMs) ? mountPointOf(series.labels) : "";
  }
  return [...hosts.values()];
}

function bootMsOf(name: string, timestampMs: number, seconds: number): number {
  return uptimeNames.includes(name) ? timestampMs - 1_000 * seconds : 1_000 * seconds;
}

/** Reads the history of only those hosts that have booted within the range. */
async function countReboots(
  view: QueryView,
  hosts: ReadonlyMap<string, HostDetails>,
  { nowMs, signal }: HostResourcesRequest,
): Promise<void> {
  const afterMs = nowMs - rebootRangeMs;
  const hostIds = [...hosts.values()]
    .filter(({ bootMs = 0 }) => bootMs > afterMs)
    .map(({ hostId }) => hostId);
  if (hostIds.length === 0) return;
  const matchers = [
    { label: "__name__", type: "=~", value: [...uptimeNames, ...bootTimeNames].join("|") },
  ] as const;
  const reduction = { keep: "counter", endMs: nowMs, stepMs: 5 * minuteMs, rangeMs: 5 * minuteMs } as const;
  const read = { matchers, afterMs, untilMs: nowMs, lastOnly: false, reduction, signal };
  for await (const batch of new HostsSource(view, hostIds, []).select(read)) {
    for (const series of batch) {
      const host = hosts.get(series.labels.get(hostLabel))!;
      host.reboots = Math.max(host.reboots ?? 0, rebootsIn(series));
    }
    await nextQueryTurn(signal);
  }
}

/** Counts the samples that report a new boot since the previous sample. */
function rebootsIn({ labels, timestampsMs, values }: SeriesSamples): number {
  const name = labels.get("__name__");
  let count = 0;
  let earliestMs = Number.POSITIVE_INFINITY;
  for (const [index, value] of values.entries()) {
    if (!Number.isFinite(value)) continue;
    const bootMs = bootMsOf(name, timestampsMs[index]!, value);
    if (bootMs > earliestMs) count++;
    earliestMs = Math.max(bootMs + boot.jitterMs, timestampsMs[index]! - boot.skewMs);
  }
  return count;
}

/**
 * Extrapolates the used share of a file system. The slope is the median of those between points that are a third of the trend apart,
 * so that one large file does not count as growth.
 *
 * @returns milliseconds, or undefined if there are too few points
 */
function timeUntilFull({
  timestampsMs,
  values,
}: Pick<SeriesSamples, "timestampsMs" | "values">): number | undefined {
  const free = 1 - values.at(-1)!;
  if (free <= 0) return 0;
  const start = values.findLastIndex((value, i) => i === 0 || value < values[i - 1]! - trend.cleanUp);
  const count = values.length - start;
  if (count < trend.pointsMin) return undefined;
  const lag = Math.floor(count / 3);
  const slopes = Float64Array.from({ length: count - lag }, (_, offset) => {
    const i = start + offset;
    return (values[i + lag]! - values[i]!) / (timestampsMs[i + lag]! - timestampsMs[i]!);
  }).sort();
  const usual = slopes[(slopes.length - 1) >> 1]!;
  // Growth that has lasted for the last three steps counts even if it is new.
  const recent = Math.min(
    ...[-1, -2, -3].map(
      (i) =>
        (values.at(i)! - (values.at(i - 1) ?? 1)) / (timestampsMs.at(i)! - (timestampsMs.at(i - 1) ?? 0)),
    ),
  );
  const slope = Math.max(usual, recent);
  return slope * trend.horizonMs > free ? free / slope : Number.POSITIVE_INFINITY;
}
