import type { CompiledMatchers } from "../matcher/matcher.ts";
import type { Series } from "../sample/sample.ts";
import type { HostLatest, LatestControl } from "../store.ts";
import type { Catalogue } from "./catalogue.ts";
import type { HostState } from "./host-state.ts";
import { SeriesFilter } from "./series-filter.ts";
import { inTurns, keySteps, StepBudget } from "./turns.ts";

/** The stored series of a host, unsorted. Their kinds may be outdated. */
export interface StoredSeries {
  readonly hostId: string;
  readonly series: readonly Series[];
}

/** Where a catalogue's evicted hosts are stored. */
export interface HostArchive {
  /** Reads hosts into a new catalogue; unknown hosts are left out. */
  read(hostIds: readonly string[]): Promise<Catalogue>;
  /**
   * Reads only the series of hosts, lazily for each host. This is much cheaper than {@link HostArchive.read}.
   *
   * @param texts - a host is omitted unless each of these strings occurs in the names or labels of its series
   */
  seriesOf(hostIds: readonly string[], texts: readonly string[]): Promise<Iterable<StoredSeries>>;
  /** Reads the metadata of hosts, by id. Hosts without metadata have no entry. */
  metadataOf(hostIds: readonly string[]): Promise<ReadonlyMap<string, Readonly<Record<string, string>>>>;
}

/** Limits on the evicted hosts that are read in one batch, which bound a query's memory. A larger host is read alone. */
const hostsPerRead = 256;
const seriesPerRead = 16_384;
/** The approximate memory of a last value while it is gathered. It shares its labels with the catalogue. */
const latestSampleBytes = 220;

/** Returns the end index of the batch of evicted hosts that starts at `begin`. */
export function readEnd({ evicted }: Catalogue, hostIds: readonly string[], begin: number): number {
  let series = 0;
  let end = begin;
  while (end < hostIds.length && end - begin < hostsPerRead) {
    series += evicted.get(hostIds[end]!)?.series ?? 0;
    if (series > seriesPerRead && end > begin) break;
    end++;
  }
  return end;
}

/** The approximate memory of a series of an evicted host while it is read back, with its decoded record. */
const readBackSeriesBytes = 600;

/** Returns what a query is charged for reading hosts back. A usual batch is free, because it replaces a search that needs too much. */
export function readBackBytes({ evicted }: Catalogue, hostIds: readonly string[]): number {
  const series = hostIds.reduce((sum, hostId) => sum + (evicted.get(hostId)?.series ?? 0), 0);
  return series > seriesPerRead ? readBackSeriesBytes * series : 0;
}

/** Filters evicted hosts down to those with a matching series, in their order, so that the others need not be loaded. */
export async function hostsThatMatch(
  archive: HostArchive,
  hostIds: readonly string[],
  matchers: CompiledMatchers,
  breathe: () => Promise<void>,
): Promise<readonly string[]> {
  if (matchers.onSeries.length === 0) return hostIds;
  const budget = new StepBudget();
  const matching = new Set<string>();
  for (const { hostId, series } of await archive.seriesOf(hostIds, textsOf(matchers))) {
    if (budget.isOver(keySteps * series.length)) await breathe();
    for (const one of series) {
      const isMatch = matchers.matchesSeries(one);
      if (budget.isOver(matchers.lastCost)) await breathe();
      if (!isMatch) continue;
      matching.add(hostId);
      break;
    }
  }
  return hostIds.filter((hostId) => matching.has(hostId));
}

/** Returns the strings that every matching series has as its name or as a label value. */
function textsOf({ onSeries }: CompiledMatchers): readonly string[] {
  return onSeries.flatMap(({ literals, isNegated }) =>
    literals?.size === 1 && !isNegated ? [...literals].filter((text) => text !== "") : [],
  );
}

/**
 * Returns the last values of hosts, in the given order, and omits unknown hosts and hosts without data. Evicted hosts are read
 * for this request only. It yields to the event loop every few milliseconds.
 *
 * @param nextTurn - yields to the event loop
 * @param matchers - omits the series that fail a plain string comparison, and evicted hosts without a matching series
 * @param sinceMs - omits older values
 */
export async function latestOfHosts(
  catalogue: Catalogue,
  hostIds: readonly string[],
  nextTurn: (signal?: AbortSignal) => Promise<void>,
  archive: HostArchive,
  matchers?: CompiledMatchers,
  sinceMs?: number,
  { hold, signal }: LatestControl = {},
): Promise<HostLatest[]> {
  const breathe = async (): Promise<void> => {
    await nextTurn(signal);
    signal?.throwIfAborted();
  };
  /** The values of the current host that have been charged. */
  let paid = 0;
  const pay = (values: number): void => {
    if (values > paid) hold?.(latestSampleBytes * (values - paid));
    paid = Math.max(paid, values);
  };
  const budget = new StepBudget();
  const filter = SeriesFilter.of(matchers, sinceMs);
  const latest: HostLatest[] = [];
  let readBack: Catalogue | undefined;
  let readBackBytesMax = 0;
  /** The hosts of the last batch that was read from the archive. */
  let looked = new Set<string>();
  for (let i = 0; i < hostIds.length; ) {
    const hostId = hostIds[i]!;
    let host: HostState | undefined = catalogue.host(hostId);
    if (host === undefined && catalogue.evicted.has(hostId)) {
      if (!looked.has(hostId)) {
        const following = hostIds.slice(i, readEnd(catalogue, hostIds, i));
        const evicted = following.filter((id) => catalogue.evicted.has(id));
        looked = new Set(evicted);
        const wanted =
          matchers === undefined ? evicted : await hostsThatMatch(archive, evicted, matchers, breathe);
        // One batch is in memory at a time, so only the largest is charged.
        const bytes = readBackBytes(catalogue, wanted);
        if (bytes > readBackBytesMax) hold?.(bytes - readBackBytesMax);
        readBackBytesMax = Math.max(readBackBytesMax, bytes);
        readBack = wanted.length === 0 ? undefined : await archive.read(wanted);
      }
      host = readBack?.host(hostId);
    }
    let found: HostLatest | undefined;
    if (host !== undefined && host.series.size > 0) {
      const steps = host.latestSteps(filter);
      // For most hosts, the overhead of a generator would exceed the work.
      found =
        steps === undefined
          ? await inTurns(host.latestInTurns(budget, filter, pay), breathe)
          : host.latest(filter);
      if (steps !== undefined && budget.isOver(steps)) await breathe();
    }
    // If the host was evicted or replaced during a pause, it is looked up again.
    if (host?.isForgotten === true) continue;
    pay(found?.samples.length ?? 0);
    paid = 0;
    if (found !== undefined) latest.push(found);
    i++;
  }
  return latest;
}
