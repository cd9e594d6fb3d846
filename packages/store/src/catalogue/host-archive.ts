import type { CompiledMatchers } from "../matcher/matcher.ts";
import type { Series } from "../sample/sample.ts";
import type { HostLatest } from "../store.ts";
import type { Catalogue } from "./catalogue.ts";
import type { HostState } from "./host-state.ts";
import { SeriesFilter } from "./series-filter.ts";
import { inTurns, keySteps, StepBudget } from "./turns.ts";

/** The series of a host that is stored, in no order; of kinds that may have changed since. */
export interface StoredSeries {
  readonly hostId: string;
  readonly series: readonly Series[];
}

/** Where a catalogue's evicted hosts are stored. */
export interface HostArchive {
  /** Reads hosts into a new catalogue; unknown hosts are left out. */
  read(hostIds: readonly string[]): Promise<Catalogue>;
  /**
   * The series of hosts, each host's when it is asked for: for a small part of what {@link HostArchive.read} costs.
   *
   * @param texts - hosts are left out that have one of them nowhere in the names and labels of their series
   */
  seriesOf(hostIds: readonly string[], texts: readonly string[]): Promise<Iterable<StoredSeries>>;
  /** The metadata of hosts, by id; none for those without. */
  metadataOf(hostIds: readonly string[]): Promise<ReadonlyMap<string, Readonly<Record<string, string>>>>;
}

/** Evicted hosts that are read at once, and their series, unless one has more: bounds what a question holds in memory. */
const hostsPerRead = 256;
const seriesPerRead = 16_384;

/** Where the hosts end that are read at once, from one of them on. */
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

/** Those of some hosts whose series may match, in their order: others need not be read. */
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
      const isMeant = matchers.matchesSeries(one);
      if (budget.isOver(matchers.lastCost)) await breathe();
      if (!isMeant) continue;
      matching.add(hostId);
      break;
    }
  }
  return hostIds.filter((hostId) => matching.has(hostId));
}

/** What stands in the name or a label of each series that matches. */
function textsOf({ onSeries }: CompiledMatchers): readonly string[] {
  return onSeries.flatMap(({ literals, isNegated }) =>
    literals?.size === 1 && !isNegated ? [...literals].filter((text) => text !== "") : [],
  );
}

/**
 * The last values of hosts, in their order; those that are not known, or have no data, are left out. Evicted ones are read back
 * for the answer alone. Lets others run each few milliseconds.
 *
 * @param breathe - resolves when others have run
 * @param matchers - series are left out, too, that a comparison of texts shows not to match, and evicted hosts without one that does
 */
export async function latestOfHosts(
  catalogue: Catalogue,
  hostIds: readonly string[],
  breathe: () => Promise<void>,
  archive: HostArchive,
  matchers?: CompiledMatchers,
): Promise<HostLatest[]> {
  const budget = new StepBudget();
  const filter = SeriesFilter.of(matchers);
  const latest: HostLatest[] = [];
  let readBack: Catalogue | undefined;
  /** Hosts that were looked for in the archive last. */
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
        readBack = wanted.length === 0 ? undefined : await archive.read(wanted);
      }
      host = readBack?.host(hostId);
    }
    let found: HostLatest | undefined;
    if (host !== undefined && host.series.size > 0) {
      const steps = host.latestSteps(filter);
      // For most hosts, waiting for a turn would cost more than the work.
      found =
        steps === undefined
          ? await inTurns(host.latestInTurns(budget, filter), breathe)
          : host.latest(filter);
      if (steps !== undefined && budget.isOver(steps)) await breathe();
    }
    // It may have been evicted while others ran: then it is looked up once more.
    if (host?.isForgotten === true && catalogue.evicted.has(hostId)) continue;
    if (found !== undefined) latest.push(found);
    i++;
  }
  return latest;
}
