/** These functions remove expired samples from the results of reads. Redis keeps them until a cleaning rewrites their day. */
import type {
  ColumnSlice,
  Fragment,
  HostLatest,
  HostRuns,
  HostSeries,
  ReadRequest,
  TimeRange,
} from "@mon/store";
import type { Expiry } from "@mon/store/internal";

/** Leaves out the series that have expired in all of a range. */
export function unexpiredSeries(
  hosts: AsyncIterable<HostSeries>,
  range: TimeRange | undefined,
  expiry: Expiry | undefined,
): AsyncIterable<HostSeries> {
  if (expiry === undefined || range === undefined || range.endMs >= expiry.newestCutoffMs) return hosts;
  return mapped(hosts, ({ hostId, series: all }) => {
    const series = all.filter((one) => expiry.cutoffOf(hostId, one) <= range.endMs);
    return series.length > 0 ? { hostId, series } : undefined;
  });
}

export function unexpiredRuns(
  hosts: AsyncIterable<HostRuns>,
  { startMs }: TimeRange,
  expiry: Expiry | undefined,
): AsyncIterable<HostRuns> {
  if (expiry === undefined || startMs >= expiry.newestCutoffMs) return hosts;
  return mapped(hosts, (host) => ({ ...host, runs: expiry.restOfRuns(host.hostId, host.runs) }));
}

export function unexpiredSlices(
  slices: AsyncIterable<ColumnSlice>,
  { hostId, startMs }: ReadRequest,
  expiry: Expiry | undefined,
): AsyncIterable<ColumnSlice> {
  if (expiry === undefined || startMs >= expiry.newestCutoffMs) return slices;
  return mapped(slices, (slice) => ({ ...slice, columns: expiry.restOfRuns(hostId, slice.columns) }));
}

export function unexpiredFragments(
  fragments: AsyncIterable<Fragment>,
  expiry: Expiry | undefined,
): AsyncIterable<Fragment> {
  return expiry === undefined ? fragments : mapped(fragments, (fragment) => expiry.restOf(fragment));
}

export function unexpiredLatest(
  hosts: readonly HostLatest[],
  expiry: Expiry | undefined,
): readonly HostLatest[] {
  if (expiry === undefined) return hosts;
  return hosts.flatMap((host) => {
    const samples = host.samples.filter(
      (one) =>
        one.timestampMs >= expiry.newestCutoffMs || one.timestampMs >= expiry.cutoffOf(host.hostId, one),
    );
    return samples.length === 0 && host.samples.length > 0 ? [] : { ...host, samples };
  });
}

async function* mapped<T>(items: AsyncIterable<T>, restOf: (item: T) => T | undefined): AsyncGenerator<T> {
  for await (const item of items) {
    const rest = restOf(item);
    if (rest !== undefined) yield rest;
  }
}
