import { StoreError } from "../errors.ts";
import { type Fragment, fragmentFromSamples } from "../fragment/fragment.ts";
import type { ValueLocation } from "../fragment/newest-fragment.ts";
import { decodeSamples } from "../sample/decode-samples.ts";
import { encodeSamples } from "../sample/encode-samples.ts";
import { Layouts } from "../sample/layout.ts";
import { type Sample, type Series, seriesKey } from "../sample/sample.ts";
import type { LatestSample } from "../store.ts";
import { EvictedHosts } from "./evicted-hosts.ts";
import { HostSeriesList, HostState } from "./host-state.ts";
import { OrderedIds } from "./ordered-ids.ts";
import { type Postings, withPosting } from "./postings.ts";
import { type SampleSlots, SeriesDictionary } from "./series-dictionary.ts";
import {
  defaultSeriesLimits,
  hasInstance,
  limitReason,
  type SeriesLimits,
  SeriesRoom,
} from "./series-limits.ts";
import { SeriesTable } from "./series-table.ts";
import { keySteps, lookSteps, StepBudget, turnSteps } from "./turns.ts";

/** Series lists remembered for each host. A host that sends more of them costs a decode for each report. */
const seriesListsPerHost = 8;

/** What a host and a series take in memory, in bytes, roughly. */
const hostBytes = 3_000;
const seriesBytes = 600;
/** What each host that has a series adds to it: the newest value, and its place in two lists. */
const hostSeriesBytes = 24;

/** The result of observing a fragment. */
export interface Observation {
  /** The host's state after it. */
  readonly host: HostState;
  /** Series that are new, or whose kind changed; to be made durable with the fragment. */
  readonly newSeries: readonly Series[];
}

/** What of a fragment may be stored. */
export interface Admission extends Observation {
  /** What to store: the fragment given, or a new one without the samples refused; undefined when none is left. */
  readonly fragment: Fragment | undefined;
  /** Places, in the bytes given and from 0, of samples whose series would be one too many; rising. */
  readonly refusedSamples: readonly number[];
}

/** What of a fragment may be stored, series by series. */
export interface SlotAdmission extends Omit<Admission, "newSeries"> {
  /** The samples of `fragment`, if there is one. */
  readonly found: SampleSlots;
}

/** How a catalogue is set up. */
export interface CatalogueOptions {
  /**
   * Active series that a host may have before {@link Catalogue.admit} refuses new ones; at least 1. Default 50,000. One series
   * costs a catalogue from a dozen bytes, when other hosts have it too, to some hundred; the limit bounds what one host
   * can take.
   */
  readonly maxSeriesPerHost?: number;
  /** The same for series with a label `instance`. Default 1,000,000. */
  readonly maxSeriesPerSource?: number;
}

/** What a part of a trim removed. */
export interface Trimmed {
  /** The series keys removed, by host id, none of them perhaps: of each host that has lost last values. */
  readonly series: ReadonlyMap<string, readonly string[]>;
  /** Hosts that are gone altogether. */
  readonly hosts: readonly string[];
  /** A host of which the next part removes more. */
  readonly unfinished?: string | undefined;
}

/** What dropping a series costs, in steps: its key, and the caller's record of it. */
const dropSteps = 2 * keySteps;
/** Series that one part takes from one host: so many end it. */
const droppedPerPart = turnSteps / dropSteps;

const noSeries: readonly Series[] = [];
const noSamples: readonly number[] = [];

/**
 * The hosts of a store, their series and their last values, in memory, with an index of series by name and label.
 *
 * Most fragments repeat the series list of an earlier one and differ in values only. The catalogue sees that from their
 * layout, or by comparing bytes, and leaves the index alone; it decodes a fragment only when its series list is new. Memory:
 * each series once, however many hosts have it; some bytes for each host that has it; and the values of the newest fragment
 * of each of the last `seriesListsPerHost` series lists of a host.
 */
export class Catalogue {
  /** The series of all hosts in memory. */
  readonly table: SeriesTable = new SeriesTable();
  /** Hosts whose states are in a store alone; see {@link Catalogue.evict}. */
  readonly evicted: EvictedHosts = new EvictedHosts();
  readonly #hosts: Map<string, HostState> = new Map();
  /** By number; undefined where a host was removed. */
  readonly #numbered: (HostState | undefined)[] = [];
  /** Numbers of hosts that were removed, for others to have. */
  readonly #free: number[] = [];
  readonly #layouts = new Layouts();
  readonly #ordered = new OrderedIds((hostId) => this.#hosts.has(hostId));
  #series = 0;
  #evictions = 0;
  #limits: SeriesLimits = defaultSeriesLimits;

  /** @throws {RangeError} when an option is out of range */
  constructor(options: CatalogueOptions = {}) {
    this.configure(options);
  }

  /**
   * Sets limits for what {@link Catalogue.admit} is asked from now on; those not named stay as they are.
   *
   * @throws {RangeError} when one is out of range
   */
  configure({
    maxSeriesPerHost = this.#limits.maxSeriesPerHost,
    maxSeriesPerSource = this.#limits.maxSeriesPerSource,
  }: CatalogueOptions): void {
    const limits = { maxSeriesPerHost, maxSeriesPerSource };
    for (const [name, limit] of Object.entries(limits)) {
      if (!Number.isSafeInteger(limit) || limit < 1)
        throw new RangeError(`expected ${name} to be at least 1, got ${limit}`);
    }
    this.#limits = limits;
  }

  /** All hosts, in memory or not. */
  get hosts(): number {
    return this.#hosts.size + this.evicted.size;
  }

  get hostsInMemory(): number {
    return this.#hosts.size;
  }

  /** What those take, in bytes, roughly. */
  get memoryBytes(): number {
    return this.#hosts.size * hostBytes + this.table.size * seriesBytes + this.#series * hostSeriesBytes;
  }

  /** Series of all hosts, counted for each host that has them. */
  get series(): number {
    return this.#series + this.evicted.series;
  }

  /** Those of hosts in memory. */
  get seriesInMemory(): number {
    return this.#series;
  }

  /** Rises when hosts are evicted: a loop over the hosts in memory then has to start again. */
  get evictions(): number {
    return this.#evictions;
  }

  /** Active series that hosts have beyond their limit. O(hosts), and the ended series are counted for those with more in total. */
  get seriesOverLimit(): number {
    let over = this.evicted.seriesOver(this.#limits);
    for (const host of this.#hosts.values()) {
      if (new SeriesRoom(host.series, this.#limits).excess === 0) continue;
      over += new SeriesRoom(host.series, this.#limits, host.endedSeries()).excess;
    }
    return over;
  }

  /** Why {@link Catalogue.admit} refuses samples, as text. */
  get limitReason(): string {
    return limitReason(this.#limits);
  }

  /**
   * Ids of hosts in memory, in order of code units; never changed, but replaced when hosts come or go. O(hosts) then, else
   * O(1).
   */
  hostIds(): readonly string[] {
    return this.#ordered.all();
  }

  /** The state of a host; undefined when it is not known, or not in memory. */
  host(hostId: string): HostState | undefined {
    return this.#hosts.get(hostId);
  }

  /** Whether any host, in memory or not, has a series of a metric. */
  hasMetric(name: string): boolean {
    return this.table.index.name(name) !== undefined || this.evicted.metrics.has(name);
  }

  /** Hosts by id, each looked up when it is asked for; undefined for those that are not known. */
  *hostsOf(hostIds: Iterable<string>): Generator<HostState | undefined, void, void> {
    for (const hostId of hostIds) yield this.#hosts.get(hostId);
  }

  /** A host by its number in the table. */
  hostAt(number: number): HostState {
    return this.#numbered[number]!;
  }

  /** The host's state, made when there is none. Of one that is evicted it would be another: that is restored before. */
  ensureHost(hostId: string): HostState {
    const known = this.#hosts.get(hostId);
    if (known !== undefined) return known;
    if (this.evicted.has(hostId)) throw new Error(`the state of ${hostId} has not been read back`);
    return this.#add(hostId);
  }

  #add(hostId: string): HostState {
    const number = this.#free.pop() ?? this.#numbered.length;
    const host = new HostState(hostId, this.table, number);
    this.#hosts.set(hostId, host);
    this.#numbered[number] = host;
    this.#ordered.add(hostId);
    return host;
  }

  /**
   * Evicts the states of hosts, which are in a store as they are here. Of each an outline stays, so that it is still listed
   * and counted; until it is restored nothing is admitted or observed for it. O(hosts + their series).
   */
  evict(hostIds: Iterable<string>): void {
    const known = [...hostIds].filter((hostId) => this.#hosts.has(hostId));
    // Who goes through those in memory need not look again.
    if (known.length === 0) return;
    for (const hostId of known) {
      const host = this.#hosts.get(hostId)!;
      this.evicted.add(host.outline(), host.series.all(), host.endedSeries());
    }
    this.forget(known);
    this.#evictions++;
  }

  /**
   * Takes back a host that was evicted, when it is. Its series may be others by now, where others write to the store.
   *
   * @param fill - gives the new state all that is stored of it
   */
  restore(hostId: string, fill: (host: HostState) => void): void {
    const outline = this.evicted.get(hostId);
    if (outline === undefined) return;
    const host = this.#add(hostId);
    fill(host);
    host.firstSeenMs = outline.firstSeenMs;
    this.evicted.delete(hostId);
  }

  /**
   * Decides which samples of a fragment may be stored, and records them: all, unless the host has reached its limit of
   * series, against which those that have ended ({@link HostState.endedSeries}) do not count.
   * Samples of series that the host already has always pass; new series pass in the order of the fragment while
   * there is room. A fragment that repeats a series list is not decoded: it costs a comparison of its layout. A fragment over
   * the limit costs a decode and an encode each time it comes.
   *
   * A series is new when this catalogue does not have it. A store that shares its medium with other writers adds the series
   * of a host ({@link Catalogue.addSeries}) before it first admits for it; two writers that admit for one host at the same
   * time may take it beyond its limit, which is counted (R28).
   *
   * @param last - the host's state as an admission before gave it, which saves looking it up
   * @param kept - see `NewestFragment.update`
   * @throws {StoreError} STORE_FRAGMENT_INVALID, and then nothing has changed
   */
  admit(fragment: Fragment, last?: HostState, kept?: ValueLocation): Admission {
    assertInstant(fragment.timestampMs);
    const known = last === undefined || last.isForgotten ? this.#hosts.get(fragment.hostId) : last;
    if (known !== undefined && updateRepeated(known.seriesLists, fragment, kept)) {
      see(known, fragment.timestampMs);
      return { fragment, host: known, newSeries: noSeries, refusedSamples: noSamples };
    }
    const samples = decodeSamples(fragment.bytes);
    const refusedSamples = this.#beyondLimit(known, samples, fragment.timestampMs);
    if (refusedSamples.length === 0)
      return { fragment, refusedSamples, ...this.#observeNew(fragment, samples) };
    const host = known ?? this.ensureHost(fragment.hostId);
    const rest = without(fragment, samples, refusedSamples);
    if (rest === undefined) return { fragment: undefined, host, newSeries: noSeries, refusedSamples };
    return { fragment: rest, refusedSamples, ...this.observe(rest) };
  }

  /**
   * As {@link Catalogue.admit}, for senders that cut their series into other fragments each time: each sample is looked up in the
   * host's dictionary. Only a fragment with a series that is not there is decoded.
   *
   * @param isLimited - whether the host's limit of series holds
   * @throws {StoreError} STORE_FRAGMENT_INVALID, and then nothing has changed
   */
  admitBySeries(fragment: Fragment, isLimited: boolean): SlotAdmission {
    const { hostId, timestampMs, bytes } = fragment;
    assertInstant(timestampMs);
    const known = this.#hosts.get(hostId);
    const found = (known?.dictionary ?? new SeriesDictionary()).find(bytes, fragment.seriesIdentity);
    const samples = found.isKnown ? [] : decodeSamples(bytes);
    const refusedSamples =
      isLimited && !found.isKnown ? this.#beyondLimit(known, samples, timestampMs) : noSamples;
    const host = known ?? this.ensureHost(hostId);
    if (refusedSamples.length > 0) {
      const rest = without(fragment, samples, refusedSamples);
      if (rest === undefined) return { fragment: undefined, host, found, refusedSamples };
      return { ...this.admitBySeries(rest, false), refusedSamples };
    }
    host.dictionary = found.dictionary;
    if (!found.isKnown) {
      found.dictionary.add(bytes, found, (place) => {
        const { number, isNew } = host.series.add(samples[place]!);
        if (isNew) this.#series++;
        return { number, flags: samples[place]!.flags };
      });
    }
    found.dictionary.update(found, timestampMs);
    see(host, timestampMs);
    host.firstSeenMs = Math.min(host.firstSeenMs, timestampMs);
    return { fragment, host, found, refusedSamples };
  }

  /** Places of samples for whose series a host has no room. */
  #beyondLimit(
    host: HostState | undefined,
    samples: readonly Sample[],
    timestampMs: number,
  ): readonly number[] {
    const counts = host?.series ?? { size: 0, withInstance: 0 };
    if (samples.length <= new SeriesRoom(counts, this.#limits).least) return noSamples;
    const numbers = samples.map((sample) => this.table.find(sample));
    const newPlaces = [...numbers.keys()].filter((place) => host?.series.hasNumber(numbers[place]!) !== true);
    const refusedBy = (room: SeriesRoom): number[] =>
      newPlaces.filter((place) => !room.take(hasInstance(samples[place]!)));
    const refused = refusedBy(new SeriesRoom(counts, this.#limits));
    if (refused.length === 0 || host === undefined) return refused;
    const ended = host.endedSeries(timestampMs);
    for (const number of numbers) ended.resume(number, timestampMs);
    return refusedBy(new SeriesRoom(counts, this.#limits, ended));
  }

  /**
   * Records a fragment that is stored whatever the limit of series: one that is imported or recovered.
   *
   * @throws {StoreError} STORE_FRAGMENT_INVALID, and then nothing has changed
   */
  observe(fragment: Fragment): Observation {
    assertInstant(fragment.timestampMs);
    const known = this.#hosts.get(fragment.hostId);
    if (known !== undefined && updateRepeated(known.seriesLists, fragment)) {
      see(known, fragment.timestampMs);
      return { host: known, newSeries: noSeries };
    }
    return this.#observeNew(fragment, decodeSamples(fragment.bytes));
  }

  #observeNew(fragment: Fragment, samples: readonly Sample[]): Observation {
    const host = this.ensureHost(fragment.hostId);
    see(host, fragment.timestampMs);
    host.firstSeenMs = Math.min(host.firstSeenMs, fragment.timestampMs);
    return { host, newSeries: this.#observeSeriesList(host, fragment, samples) };
  }

  #observeSeriesList(host: HostState, fragment: Fragment, samples: readonly Sample[]): readonly Series[] {
    const newSeries: Series[] = [];
    const numbers = this.#addAll(host, samples, newSeries);
    if (host.seriesLists.length === seriesListsPerHost) host.dropSeriesList(host.seriesLists.pop()!);
    host.seriesLists.unshift(new HostSeriesList(fragment, this.#layouts, numbers));
    return newSeries;
  }

  /** @returns the numbers of the samples' series; those new or changed are added to `newSeries` */
  #addAll(host: HostState, samples: readonly Series[], newSeries: Series[]): Int32Array {
    const numbers = new Int32Array(samples.length);
    for (const [place, sample] of samples.entries()) {
      const { number, isNew, hasChanged } = host.series.add(sample);
      numbers[place] = number;
      if (isNew) this.#series++;
      if (hasChanged) newSeries.push(host.series.at(number));
    }
    return this.table.lists.made(numbers, (list) => list);
  }

  /**
   * Adds the newest fragment of a series list, as a store kept it, and those of its series that are missing.
   *
   * @param bytes - canonical; not kept
   * @returns the series list, which is the host's last
   */
  addSeriesList(host: HostState, timestampMs: number, bytes: Uint8Array): HostSeriesList {
    host.firstSeenMs = Number.NEGATIVE_INFINITY;
    const numbers = this.#addAll(host, decodeSamples(bytes), []);
    const seriesList = new HostSeriesList({ timestampMs, bytes }, this.#layouts, numbers);
    host.seriesLists.push(seriesList);
    return seriesList;
  }

  /** @deprecated Use {@link Catalogue.addSeriesList}. */
  addShape(host: HostState, timestampMs: number, bytes: Uint8Array): HostSeriesList {
    return this.addSeriesList(host, timestampMs, bytes);
  }

  /**
   * Adds a series, or lowers its kind (R4), as a store that opens has kept it. When the host was first seen is not known
   * then: a store that knows sets {@link HostState.firstSeenMs} afterwards.
   *
   * @returns whether anything changed
   */
  addSeries(host: HostState, series: Series): boolean {
    host.firstSeenMs = Number.NEGATIVE_INFINITY;
    const { isNew, hasChanged } = host.series.add(series);
    if (isNew) this.#series++;
    return hasChanged;
  }

  /**
   * Replaces the last values of some series of a host, also by older ones, after samples were deleted. The host stays.
   *
   * @param lastValues - of those series; one that has none here is removed
   * @returns the keys of the removed series
   */
  replaceLastValues(
    host: HostState,
    series: readonly Series[],
    lastValues: readonly LatestSample[],
  ): readonly string[] {
    if (series.length === 0) return [];
    const numbers = new Set(series.map((one) => this.table.find(one)));
    for (const seriesList of host.seriesLists.splice(0)) {
      const rest = this.#listWithout(host, seriesList, numbers);
      if (rest !== undefined) host.seriesLists.push(rest);
    }
    host.dictionary = host.dictionary?.without(numbers);
    for (const one of series) host.unlistedLatest.delete(seriesKey(one));
    for (const sample of lastValues) {
      host.unlistedLatest.set(seriesKey(sample), sample);
      numbers.delete(this.table.find(sample));
    }
    host.lastSeenMs = host.newestMs;
    const removal = new Removal();
    removal.add(host, host.dropSeries(numbers), this.table);
    return this.#remove(removal).series.get(host.hostId)!;
  }

  /** Returns a series list without some series; undefined when it has no others. */
  #listWithout(
    host: HostState,
    seriesList: HostSeriesList,
    numbers: ReadonlySet<number>,
  ): HostSeriesList | undefined {
    if (!seriesList.numbers.some((number) => numbers.has(number))) return seriesList;
    const rest = decodeSamples(seriesList.bytes).filter(
      (_, place) => !numbers.has(seriesList.numbers[place]!),
    );
    if (rest.length === 0) return undefined;
    const newest = { timestampMs: seriesList.timestampMs, bytes: encodeSamples(rest) };
    return new HostSeriesList(newest, this.#layouts, this.#addAll(host, rest, []));
  }

  /** Does all parts of {@link Catalogue.trimInParts} at once. @returns what they removed */
  trim(beforeMs: number): Pick<Trimmed, "hosts" | "series"> {
    const removed = { hosts: [] as string[], series: new Map<string, readonly string[]>() };
    const parts = this.trimInParts(beforeMs);
    for (let isDone = false; !isDone; ) {
      const { value: part, done } = parts.next();
      for (const [hostId, keys] of part.series)
        if (keys.length > 0) removed.series.set(hostId, [...(removed.series.get(hostId) ?? []), ...keys]);
      removed.hosts.push(...part.hosts);
      isDone = done === true;
    }
    return removed;
  }

  /**
   * Forgets series whose last value is before an instant, hosts that have none left, and hosts that never had any and were
   * described before it. Each call of `next` does a part of a few milliseconds and returns what it removed. Between two parts
   * the catalogue is whole, and may change, but no host may be evicted while it is unfinished.
   *
   * @param hostIds - looks at these hosts alone; absent for all in memory
   */
  *trimInParts(beforeMs: number, hostIds?: Iterable<string>): Generator<Trimmed, Trimmed> {
    const budget = new StepBudget();
    let removal = new Removal();
    for (const host of hostIds === undefined ? this.#hosts.values() : this.hostsOf(hostIds)) {
      if (budget.isOver(lookSteps)) {
        yield this.#remove(removal);
        removal = new Removal();
      }
      // It may have been evicted meanwhile.
      if (host === undefined || host.isForgotten) continue;
      if (host.series.size === 0) {
        if (Math.max(host.lastSeenMs, host.describedMs) < beforeMs) removal.hosts.push(host.hostId);
        continue;
      }
      if (!host.forgetValues(beforeMs)) continue;
      for (let isLast = false; !isLast; ) {
        const steps = lookSteps * host.series.size;
        const dropped = host.dropUnseen(droppedPerPart);
        isLast = dropped.length < droppedPerPart;
        removal.add(host, dropped, this.table);
        if (isLast && host.series.size === 0) removal.hosts.push(host.hostId);
        if (!budget.isOver(steps + dropSteps * dropped.length)) continue;
        if (!isLast) removal.unfinished = host.hostId;
        yield this.#remove(removal);
        removal = new Removal();
      }
    }
    const last = this.#remove(removal);
    this.table.reuseNumbers();
    return last;
  }

  /**
   * Forgets hosts in memory and all that is known of them: for a copy of a catalogue, whose original has dropped them.
   * O(hosts + series of those forgotten + lists that hold those), all at once.
   */
  forget(hostIds: Iterable<string>): void {
    const removal = new Removal();
    for (const hostId of hostIds) {
      const host = this.#hosts.get(hostId);
      if (host === undefined) continue;
      removal.take(
        host,
        host.series.drop(() => true),
      );
      removal.hosts.push(hostId);
    }
    this.#remove(removal);
    this.table.reuseNumbers();
  }

  #remove(removal: Removal): Trimmed {
    this.table.removeHosts(removal.losers);
    this.#series -= removal.count;
    for (const hostId of removal.hosts) this.#drop(this.#hosts.get(hostId)!);
    return removal;
  }

  /** Forgets a host that has no series any more. */
  #drop(host: HostState): void {
    const number = host.series.host;
    host.series.disown();
    host.isForgotten = true;
    this.#hosts.delete(host.hostId);
    this.#numbered[number] = undefined;
    this.#free.push(number);
    this.#ordered.drop();
  }
}

/** What is being removed from a catalogue. */
class Removal implements Trimmed {
  readonly series = new Map<string, readonly string[]>();
  readonly hosts: string[] = [];
  unfinished: string | undefined;
  /** By number of a series the hosts that lose it. */
  readonly losers = new Map<number, Postings>();
  count = 0;

  /** Records which series a host has dropped, with their keys. */
  add(host: HostState, dropped: readonly number[], table: SeriesTable): void {
    this.take(host, dropped);
    this.series.set(
      host.hostId,
      dropped.map((number) => seriesKey(table.at(number))),
    );
  }

  /** Takes series from a host that has dropped them. */
  take({ series }: HostState, dropped: readonly number[]): void {
    for (const number of dropped) this.losers.set(number, withPosting(this.losers.get(number), series.host));
    this.count += dropped.length;
  }
}

/** The times that a `Date` can hold, in milliseconds to either side of the epoch. */
const timeMsMax = 8.64e15;

function assertInstant(timestampMs: number): void {
  if (Number.isInteger(timestampMs) && Math.abs(timestampMs) <= timeMsMax) return;
  throw new StoreError(
    "STORE_FRAGMENT_INVALID",
    `expected a time in whole milliseconds within ${timeMsMax} of the epoch, got ${timestampMs}`,
  );
}

/** A fragment without some of its samples; undefined when none is left. */
function without(
  { hostId, timestampMs }: Fragment,
  samples: readonly Sample[],
  places: readonly number[],
): Fragment | undefined {
  const refused = new Set(places);
  const admitted = samples.filter((_, place) => !refused.has(place));
  return admitted.length === 0 ? undefined : fragmentFromSamples(hostId, timestampMs, admitted);
}

function see(host: HostState, timestampMs: number): void {
  if (timestampMs > host.lastSeenMs) host.lastSeenMs = timestampMs;
  else if (timestampMs < host.firstSeenMs) host.firstSeenMs = timestampMs;
}

/** Updates the series list that a fragment repeats, and moves it to the front. @returns whether there is one */
function updateRepeated(seriesLists: HostSeriesList[], fragment: Fragment, kept?: ValueLocation): boolean {
  for (let i = 0; i < seriesLists.length; i++) {
    if (seriesLists[i]!.hasLayoutOf(fragment)) return updateAt(seriesLists, i, fragment, kept);
  }
  for (let i = 0; i < seriesLists.length; i++) if (updateAt(seriesLists, i, fragment, kept)) return true;
  return false;
}

/** Updates a series list when the fragment repeats it, and then moves it to the front. */
function updateAt(
  seriesLists: HostSeriesList[],
  index: number,
  fragment: Fragment,
  kept?: ValueLocation,
): boolean {
  const seriesList = seriesLists[index]!;
  if (!seriesList.update(fragment, kept)) return false;
  if (index > 0) {
    seriesLists.splice(index, 1);
    seriesLists.unshift(seriesList);
  }
  return true;
}
