import { nextQueryTurn } from "@mon/base/node";
import type { HostSeries, SeriesSelector } from "@mon/store";
import type { HostUsage, UsageSelector } from "@mon/store/internal";
import { selectSeriesInTurns, usagePeriods } from "@mon/store/internal";
import { HostLink } from "./host-link.ts";
import { readHostUsage } from "./host-usage.ts";
import type { Mirror } from "./mirror.ts";
import type { ReadCaches } from "./read-caches.ts";
import type { BucketDeps } from "./stored-fragments.ts";

interface UsageDeps extends Pick<BucketDeps, "servers" | "keys"> {
  readonly mirror: Mirror;
  readonly caches: ReadCaches;
}

/** The limits on the hosts that are counted concurrently, and on their total series. */
const batchMax = { hosts: 32, series: 10_000 } as const;

/** Implements `UsageReader.usage`. @throws {StoreError} STORE_UNAVAILABLE, STORE_MATCHER_INVALID */
export async function* listUsage(deps: UsageDeps, selector: UsageSelector): AsyncGenerator<HostUsage> {
  const { mirror, caches } = deps;
  const periods = usagePeriods(selector.atMs);
  const list = (listed: SeriesSelector) =>
    selectSeriesInTurns(mirror.catalogue, listed, nextQueryTurn, mirror.stored);
  const count = async (hosts: readonly HostSeries[]): Promise<HostUsage[]> => {
    const today = new Map<string, HostSeries["series"]>();
    const hostIds = hosts.map(({ hostId }) => hostId);
    for await (const { hostId, series } of list({ ...selector, hostIds, range: periods.today }))
      today.set(hostId, series);
    const reads = hosts.map((host) =>
      readHostUsage(new HostLink(deps, host.hostId, selector.signal), host, {
        caches,
        periods,
        today: today.get(host.hostId) ?? [],
      }),
    );
    // Wait for all reads, so that none is still running when an error is thrown.
    await Promise.allSettled(reads);
    return await Promise.all(reads);
  };
  await mirror.refreshFor({ ...selector, range: periods.today });
  const batch: HostSeries[] = [];
  let series = 0;
  for await (const host of list(selector)) {
    series += host.series.length;
    if (batch.push(host) < batchMax.hosts && series < batchMax.series) continue;
    yield* await count(batch.splice(0));
    series = 0;
  }
  yield* await count(batch);
}
