/**
 * Finds the series that match a selector, host by host. The inverted index gives the numbers of the matching series. If there
 * are few, their hosts are looked up from these numbers; otherwise each host's series are filtered through a bit set. The
 * search is a generator that pauses regularly, and it copes with trims and evictions that happen during a pause.
 */

import { type CompiledMatchers, compileMatchers } from "../matcher/matcher.ts";
import { HeldMemory } from "../read/held-memory.ts";
import type { Series } from "../sample/sample.ts";
import type { TimeRange } from "../sample/time-range.ts";
import type { HostSeries, SeriesSelector } from "../store.ts";
import { BitSet } from "./bit-set.ts";
import type { Catalogue } from "./catalogue.ts";
import { type HostArchive, hostsThatMatch, readBackBytes, readEnd } from "./host-archive.ts";
import type { HostState } from "./host-state.ts";
import { isKeyBefore } from "./key-order.ts";
import { firstAfter, firstFrom, includes } from "./ordered-ids.ts";
import type { SeriesTable } from "./series-table.ts";
import { type InTurns, lookSteps, StepBudget, sorted } from "./turns.ts";

/** Handling a match from the index, including sorting it, costs this many times as much as scanning one series of a host. */
const hitCost = 64;

/**
 * Yields the selected series of the hosts in memory, sorted by host id and then by series key. O(values of the matched labels +
 * series found) if few series match, and otherwise O(series of the selected hosts). Series that are added or removed during the
 * iteration may or may not be included.
 *
 * @throws {StoreError} STORE_MATCHER_INVALID, before the first host
 */
export function* selectSeries(catalogue: Catalogue, selector: SeriesSelector): Generator<HostSeries> {
  for (const found of selection(catalogue, compiled(selector))) {
    if (found !== undefined && "series" in found) yield found;
  }
}

/**
 * As {@link selectSeries}, but includes evicted hosts and yields to the event loop every few milliseconds. Evicted hosts that
 * may match are read in batches for this request only, in O(their series).
 *
 * @param breathe - yields to the event loop
 * @param archive - has the hosts that the catalogue has evicted; absent when it evicts none
 * @throws {StoreError} STORE_MATCHER_INVALID, before the first host
 */
export async function* selectSeriesInTurns(
  catalogue: Catalogue,
  selector: SeriesSelector,
  breathe: () => Promise<void>,
  archive?: HostArchive,
): AsyncGenerator<HostSeries> {
  const query = compiled(selector);
  for (const found of selection(catalogue, query)) {
    if (found === undefined) await pause(selector, breathe);
    else if ("series" in found) yield found;
    else yield* seriesReadBack(catalogue, found.evicted, query, breathe, archive);
  }
}

/** Yields to the event loop, and then throws if the selector's signal was aborted. */
export async function pause({ signal }: SeriesSelector, breathe: () => Promise<void>): Promise<void> {
  await breathe();
  signal?.throwIfAborted();
}

/** Reads evicted hosts from the archive and yields their selected series, in order of host id. */
export async function* seriesReadBack(
  catalogue: Catalogue,
  evicted: readonly string[],
  query: CompiledSelector,
  breathe: () => Promise<void>,
  archive: HostArchive | undefined,
): AsyncGenerator<HostSeries> {
  if (archive === undefined) return;
  for (let begin = 0, end = 0; begin < evicted.length; begin = end) {
    end = readEnd(catalogue, evicted, begin);
    const pauseOrAbort = (): Promise<void> => pause(query.selector, breathe);
    const hostIds = await hostsThatMatch(archive, evicted.slice(begin, end), query.matchers, pauseOrAbort);
    query.selector.signal?.throwIfAborted();
    if (hostIds.length === 0) continue;
    using held = new HeldMemory(query.selector.memory);
    held.hold(readBackBytes(catalogue, hostIds));
    const readBack = await archive.read(hostIds);
    query.selector.signal?.throwIfAborted();
    for (const found of selection(readBack, { ...query, hostIds })) {
      if (found === undefined) await pause(query.selector, breathe);
      else if ("series" in found) yield found;
    }
  }
}

/** A selector with its matchers compiled. */
export interface CompiledSelector {
  readonly selector: SeriesSelector;
  readonly matchers: CompiledMatchers;
  /** The sorted ids of the hosts that the selector names; undefined for all hosts. */
  readonly hostIds: readonly string[] | undefined;
  /** Leaves the series of each host in any order. Sorting them takes most of the time on hosts that keep gaining series. */
  readonly isUnsorted?: boolean;
}

/** @throws {StoreError} STORE_MATCHER_INVALID */
export function compiled(selector: SeriesSelector): CompiledSelector {
  const matchers = compileMatchers(selector.matchers ?? []);
  return { selector, matchers, hostIds: namedHosts(selector, matchers) };
}

/** Evicted hosts that come next in order of id: their series have to be read back. */
export interface EvictedRun {
  readonly evicted: readonly string[];
}

/** A host that may match. `hits` are its matching series, unsorted, if they came from the index; otherwise it is scanned. */
interface Candidate {
  readonly host: HostState;
  readonly hits: readonly number[] | undefined;
}

/**
 * Yields, in order of host id, the series of each host in memory and the runs of evicted hosts between them, and undefined
 * where the caller should pause. If series numbers are reassigned or hosts are evicted, it searches again and continues after
 * the last host that it has finished.
 */
export function* selection(
  catalogue: Catalogue,
  query: CompiledSelector,
): Generator<HostSeries | EvictedRun | undefined, void> {
  const { table } = catalogue;
  const { selector, matchers, hostIds, isUnsorted = false } = query;
  const isEligible = eligibility(selector, matchers);
  const budget = new StepBudget();
  let answered = "";
  for (let isDone = false; !isDone; ) {
    const { evictions } = catalogue;
    const absent = yield* evictedWithin(catalogue, query, budget);
    const numbers = yield* table.select(matchers.onSeries, budget);
    const { generation } = table;
    const isChanged = (): boolean => table.generation !== generation || catalogue.evictions !== evictions;
    const evicted = new EvictedQueue(yield* eligibleIds(absent, matchers, budget), answered);
    const ids = numbers?.length === 0 ? [] : (hostIds ?? catalogue.hostIds());
    const isFew =
      numbers !== undefined && hitCost * (yield* hitsOf(numbers, table, budget)) < sizeOf(catalogue, ids);
    const included = isFew ? undefined : setOf(numbers, table);
    const candidates = isFew ? yield* candidatesOf(catalogue, numbers, ids, budget) : hostsOf(catalogue, ids);
    for (const { host, hits } of candidates) {
      if (isChanged()) break;
      if (host.hostId <= answered) continue;
      const isMatch = isEligible(host);
      if (budget.isOver(lookSteps + matchers.lastCost)) yield;
      if (!isMatch) continue;
      const unsorted =
        hits ?? (isUnsorted ? host.series.unsorted() : included && host.series.fewAmong(included));
      const own = unsorted ?? (yield* host.series.numbersInTurns(budget));
      const series = own && seriesOf(host, own, included, selector.range);
      if (budget.isOver((hits?.length ?? host.series.size) * lookSteps)) yield;
      const ordered =
        series && unsorted !== undefined && !isUnsorted ? yield* inOrderOfKeys(series, budget) : series;
      if (ordered === undefined || isChanged()) break;
      if (ordered.length > 0) {
        yield* evicted.before(host.hostId);
        yield { hostId: host.hostId, series: ordered };
      }
      answered = host.hostId;
    }
    isDone = !isChanged();
    if (isDone) yield* evicted.rest();
  }
}

/** Interleaves the evicted hosts with those in memory, in order of id. */
class EvictedQueue {
  readonly #hostIds: readonly string[];
  #next: number;

  /** @param after - the last host that has been yielded already */
  constructor(hostIds: readonly string[], after: string) {
    this.#hostIds = hostIds;
    this.#next = firstAfter(hostIds, after);
  }

  /** Yields the evicted hosts before `hostId`, if any. It skips `hostId` itself, which may have been restored meanwhile. */
  *before(hostId: string): Generator<EvictedRun, void> {
    const end = firstFrom(this.#hostIds, hostId);
    yield* this.#upTo(end);
    this.#next = firstAfter(this.#hostIds, hostId);
  }

  *rest(): Generator<EvictedRun, void> {
    yield* this.#upTo(this.#hostIds.length);
  }

  *#upTo(end: number): Generator<EvictedRun, void> {
    if (end > this.#next) yield { evicted: this.#hostIds.slice(this.#next, end) };
  }
}

/** Returns the selected evicted hosts that may have matching series and samples in the range, unsorted. */
function* evictedWithin(
  { evicted }: Catalogue,
  { selector: { range }, matchers, hostIds }: CompiledSelector,
  budget: StepBudget,
): InTurns<readonly string[]> {
  if (evicted.size === 0 || !(yield* evicted.metrics.mayMatch(matchers, budget))) return [];
  const within =
    hostIds?.filter((hostId) => evicted.isWithin(hostId, range)) ??
    (range === undefined ? evicted.ids() : evicted.within(range));
  return yield* evicted.withMetric(within, matchers, budget);
}

/** Returns the sorted ids that meet the conditions on hosts. */
function* eligibleIds(
  hostIds: readonly string[],
  { onHost, matchesHost, lastCost }: CompiledMatchers,
  budget: StepBudget,
): InTurns<readonly string[]> {
  const eligible: string[] = [];
  for (const hostId of hostIds) {
    if (onHost.length === 0 || matchesHost(hostId)) eligible.push(hostId);
    if (budget.isOver(1 + lastCost)) yield;
  }
  return yield* sorted(eligible, (a, b) => a < b, budget);
}

/** Ids of the hosts that a selector lists, in order, or undefined when it lists none. */
function namedHosts(
  { hostIds }: SeriesSelector,
  { onHost }: CompiledMatchers,
): readonly string[] | undefined {
  const listed = onHost.find(({ literals, isNegated }) => literals !== undefined && !isNegated)?.literals;
  const named = hostIds ?? listed;
  return named === undefined ? undefined : [...new Set(named)].sort();
}

/** Returns a test of a host's id and time range against a selector. It does not look at the host's series. */
function eligibility(
  { range }: SeriesSelector,
  { matchesHost }: CompiledMatchers,
): (host: HostState) => boolean {
  return ({ hostId, firstSeenMs, lastSeenMs }) =>
    (range === undefined || (lastSeenMs >= range.startMs && firstSeenMs <= range.endMs)) &&
    matchesHost(hostId);
}

function* hitsOf(numbers: Int32Array, table: SeriesTable, budget: StepBudget): InTurns<number> {
  let hits = 0;
  for (const number of numbers) {
    if (table.has(number)) hits += table.hostCount(number);
    if (budget.isOver(1)) yield;
  }
  return hits;
}

/** How many series hosts have together. */
function sizeOf(catalogue: Catalogue, ids: readonly string[]): number {
  if (ids === catalogue.hostIds()) return catalogue.seriesInMemory;
  return ids.reduce((sum, hostId) => sum + (catalogue.host(hostId)?.series.size ?? 0), 0);
}

function setOf(numbers: Int32Array | undefined, { bound }: SeriesTable): BitSet | undefined {
  if (numbers === undefined) return undefined;
  const set = new BitSet(bound);
  set.addAll(numbers);
  return set;
}

/** Those of a host's series that are in a set and may have samples in a range. */
function seriesOf(
  host: HostState,
  numbers: ArrayLike<number>,
  included: BitSet | undefined,
  range: TimeRange | undefined,
): Series[] {
  const selected: number[] = [];
  for (let i = 0; i < numbers.length; i++) {
    const number = numbers[i]!;
    if (included?.has(number) !== false && host.series.hasNumber(number)) selected.push(number);
  }
  const unended = range === undefined ? selected : host.withoutEnded(selected, range.startMs);
  return unended.map((number) => host.series.at(number));
}

function* hostsOf(catalogue: Catalogue, ids: readonly string[]): Generator<Candidate> {
  for (const hostId of ids) {
    const host = catalogue.host(hostId);
    if (host !== undefined) yield { host, hits: undefined };
  }
}

/** Returns the hosts that have any of these series, sorted by id. */
function* candidatesOf(
  catalogue: Catalogue,
  numbers: Int32Array,
  ids: readonly string[],
  budget: StepBudget,
): InTurns<readonly Candidate[]> {
  const { table } = catalogue;
  const { generation } = table;
  const found = new Map<HostState, number[]>();
  for (const number of numbers) {
    // The caller sees the new generation, and starts again.
    if (table.generation !== generation) return [];
    const hosts = table.has(number) ? table.hostsOf(number) : [];
    for (const hostNumber of hosts) {
      const host = catalogue.hostAt(hostNumber);
      const own = found.get(host);
      if (own === undefined) found.set(host, [number]);
      else own.push(number);
    }
    if (budget.isOver(lookSteps * (1 + hosts.length))) yield;
  }
  const candidates = [...found]
    .map(([host, hits]) => ({ host, hits }))
    .filter(({ host }) => includes(ids, host.hostId));
  return yield* sorted(candidates, (a, b) => a.host.hostId < b.host.hostId, budget);
}

function* inOrderOfKeys(series: readonly Series[], budget: StepBudget): InTurns<readonly Series[]> {
  return series.length < 2 ? series : yield* sorted(series, isKeyBefore, budget);
}
