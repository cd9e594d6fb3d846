import { setImmediate as nextTurn } from "node:timers/promises";
import type { Series } from "@mon/store";
import type { Expiry, HostState } from "@mon/store/internal";
import { type HostUpdate, updateHosts } from "../deletes/update-hosts.ts";
import type { TrimDeps } from "../trim.ts";

/** The hosts whose outlines are examined between two turns of the event loop. */
const hostsPerTurn = 500;

/**
 * Removes the series whose last value has expired from the catalogue, and the hosts that are left without series. Where retired
 * series may have expired, it invalidates their count.
 *
 * @param previous - the expiry of the last complete call. A silent host is loaded again only when a cutoff passes one of its last values.
 */
export async function removeExpiredSeries(
  deps: TrimDeps & { readonly expiry: () => Expiry | undefined },
  expiry: Expiry,
  previous: Expiry | undefined,
): Promise<{ readonly hosts: number; readonly series: number }> {
  const { catalogue } = deps;
  const hostIds: string[] = [];
  const candidates = [...catalogue.hostIds(), ...catalogue.evicted.before(expiry.newestCutoffMs)];
  for (const [index, hostId] of candidates.entries()) {
    const outline = catalogue.evicted.get(hostId) ?? catalogue.host(hostId)?.outline();
    if (outline && expiry.differsIn({ startMs: outline.oldestMs, endMs: outline.lastSeenMs }, previous))
      hostIds.push(hostId);
    if (index % hostsPerTurn === 0) await nextTurn();
  }
  const withRetired = new Set<string>();
  for (const [hostId, { oldestMs, untilMs }] of catalogue.retired)
    if (expiry.differsIn({ startMs: oldestMs, endMs: untilMs }, previous)) withRetired.add(hostId);
  let removedSeries = 0;
  const updateOf = (host: HostState): HostUpdate[] => {
    const series = expiredSeriesOf(host, expiry);
    const change = (): void => {
      if (withRetired.has(host.hostId)) host.retired?.invalidateCount();
      removedSeries += series.length;
    };
    return series.length > 0 || withRetired.has(host.hostId)
      ? [{ host, series, lastValues: [], change }]
      : [];
  };
  const removedHosts = await updateHosts(deps, new Set([...hostIds, ...withRetired]), {
    // The retention may have become longer meanwhile.
    find: (hosts) => (deps.expiry()?.retention.id === expiry.retention.id ? hosts.flatMap(updateOf) : []),
    removesHost: () => true,
  });
  return { hosts: removedHosts, series: removedSeries };
}

function expiredSeriesOf(host: HostState, expiry: Expiry): Series[] {
  return [...new Set(expiry.cutoffsMs)].flatMap((cutoffMs) =>
    Array.from(host.lastSeenBefore(cutoffMs) ?? [], (number) => host.series.at(number)).filter(
      (series) => expiry.cutoffOf(host.hostId, series) === cutoffMs,
    ),
  );
}
