import { SequentialMap } from "@mon/base/internal";
import { StoreError } from "../errors.ts";
import { type Fragment, fragmentFromSamples } from "../fragment/fragment.ts";
import { slotsOf } from "../fragment/slot-fragment.ts";
import { decodeSamples } from "../sample/decode-samples.ts";
import { encodeSamples } from "../sample/encode-samples.ts";
import { Layouts } from "../sample/layout.ts";
import { type Sample, type Series, seriesKey } from "../sample/sample.ts";
import type { LatestSample } from "../store.ts";
import { EvictedHosts } from "./evicted-hosts.ts";
import { HostSeriesList, HostState } from "./host-state.ts";
import { OrderedIds } from "./ordered-ids.ts";
import { type Postings, withPosting } from "./postings.ts";
import { RetiredSeries } from "./retired-series.ts";
import { DictionaryMemory, type SampleSlots, SeriesDictionary } from "./series-dictionary.ts";
import {
  defaultSeriesLimits,
  hasInstance,
  limitReason,
  refusedSamplesOf,
  type SeriesCounts,
  type SeriesLimits,
  SeriesRoom,
} from "./series-limits.ts";
import { SeriesTable } from "./series-table.ts";
import { keySteps, lookSteps, StepBudget, turnSteps } from "./turns.ts";

/** Series lists remembered for each host. A host that sends more of them costs a decode for each report. */
const seriesListsPerHost = 8;

/** The approximate memory use of a host, with what its store keeps for it, in bytes. */
const hostBytes = 900;
/** The additional memory for each host that has a series: the newest value, and an entry in two lists. */
const hostSeriesBytes = 24;

/** The result of observing a fragment. */
export interface Observation {
  /** The host's state after the fragment was recorded. */
  readonly host: HostState;
  /** Series that are new or whose kind has changed. The store must persist them with the fragment. */
  readonly newSeries: readonly Series[];
}

/** The result of applying the series limits to a fragment. */
export interface Admission extends Observation {
  /** What to store: the fragment given, or a new one without the samples refused; undefined when none is left. */
  readonly fragment: Fragment | undefined;
  /** The ascending indexes, in the original fragment, of the samples that were refused because of the series limit. */
  readonly refusedSamples: readonly number[];
}

/** The result of {@link Catalogue.admitBySeries}. */
export interface SlotAdmission extends Omit<Admission, "newSeries"> {
  /** The dictionary slots of the samples in `fragment`, if there is one. */
  readonly found: SampleSlots;
}

export interface SlotAdmissionOptions {
  /** Whether all new series are refused, if the limits are enforced. */
  readonly isFull?: boolean;
  /** Replaces `decodeSamples`, for bytes that are known to be valid. */
  readonly decode?: (bytes: Uint8Array) => readonly Sample[];
}

export interface CatalogueOptions {
  /**
   * The number of active series that a host may have before `Catalogue.admit` refuses new ones; at least 1. Default
   * 50,000. This bounds a host's memory: a series takes from a dozen bytes, if other hosts have it too, to a few hundred.
   */
  readonly maxSeriesPerHost?: number;
  /** The corresponding limit for series with a label `instance`. Default 1,000,000. */
  readonly maxSeriesPerSource?: number;
}

/** What a part of a trim removed. */
export interface Trimmed {
  /** The removed series keys by host id. Every host that has lost last values has an entry, which may be empty. */
  readonly series: ReadonlyMap<string, readonly string[]>;
  /** Hosts that were removed completely. */
  readonly hosts: readonly string[];
  /** A host that is only partly trimmed. The next part continues with it. */
  readonly unfinished?: string | undefined;
  /** The number of removed series that had retired, and so have no key in `series`. */
  readonly retiredSeries?: number;
}

/** See {@link Catalogue.replaceLastValues}. */
export interface LastValueUpdate {
  readonly host: HostState;
  readonly series: readonly Series[];
  readonly lastValues: readonly LatestSample[];
}

/** The cost of dropping a series, in steps: building its key, and updating the caller's record of it. */
const dropSteps = 2 * keySteps;
/** The maximum number of series that one part of a trim drops from one host. They use up the part's budget. */
const droppedPerPart = turnSteps / dropSteps;

const noSeries: readonly Series[] = [];
const noSamples: readonly number[] = [];
const noCounts: SeriesCounts = { size: 0, withInstance: 0 };
const noRoom: SeriesLimits = { maxSeriesPerHost: 0, maxSeriesPerSource: 0 };
const noOptions: SlotAdmissionOptions = {};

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
  /** Hosts whose state is only in the store, not in memory; see {@link Catalogue.evict}. */
  readonly evicted: EvictedHosts = new EvictedHosts();
  /** The retired series by host id, of evicted hosts too; see {@link Catalogue.retire}. A store adds entries when it loads hosts. */
  readonly retired: Map<string, RetiredSeries> = new Map();
  /** The index of a host is its number in the table. */
  readonly #hosts = new SequentialMap<HostState>();
  #layouts = new Layouts();
  readonly #dictionaryMemory = new DictionaryMemory();
  readonly #ordered = new OrderedIds((hostId) => this.#hosts.has(hostId));
  #series = 0;
  /** The hosts that have had more series than the lower limit. No others can exceed one. */
  #largeHosts = new Set<HostState>();
  #evictions = 0;
  #limits: SeriesLimits = defaultSeriesLimits;

  /** @throws {RangeError} when an option is out of range */
  constructor(options: CatalogueOptions = {}) {
    this.configure(options);
  }

  /**
   * Changes the limits for later calls of `Catalogue.admit`. Omitted limits keep their values.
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
    this.#largeHosts = new Set([...this.#hosts.values()].filter((host) => this.#isLarge(host)));
  }

  /** The number of hosts, including evicted ones. */
  get hosts(): number {
    return this.#hosts.size + this.evicted.size;
  }

  get hostsInMemory(): number {
    return this.#hosts.size;
  }

  /** The approximate memory use of the hosts in memory, in bytes. */
  get memoryBytes(): number {
    const { slots, texts } = this.#dictionaryMemory;
    const ofHosts = this.#hosts.size * hostBytes + this.#series * hostSeriesBytes;
    return ofHosts + this.table.memoryBytes + slots.liveBytes + texts.liveBytes;
  }

  /** The number of series of all hosts. A series that several hosts share counts once for each. O(hosts with retired series). */
  get series(): number {
    let series = this.#series + this.evicted.series;
    for (const { count } of this.retired.values()) series += count;
    return series;
  }

  /** As {@link Catalogue.series}, without evicted hosts and retired series. */
  get seriesInMemory(): number {
    return this.#series;
  }

  /** Increases when hosts are evicted. A paused loop over the hosts in memory must then restart. */
  get evictions(): number {
    return this.#evictions;
  }

  /**
   * The number of active series above the hosts' limits. O(evicted hosts), plus O(series) for each host whose total is
   * above its limit.
   */
  get seriesOverLimit(): number {
    let over = this.evicted.seriesOver(this.#limits);
    for (const host of this.#largeHosts) {
      if (new SeriesRoom(host.series, this.#limits).excess === 0) continue;
      over += new SeriesRoom(host.series, this.#limits, host.endedSeries()).excess;
    }
    return over;
  }

  /** Why `Catalogue.admit` refuses samples, as text. */
  get limitReason(): string {
    return limitReason(this.#limits);
  }

  /**
   * Returns the ids of the hosts in memory, sorted by code unit. The array is immutable. It is rebuilt in O(hosts) after hosts
   * were added or removed.
   */
  hostIds(): readonly string[] {
    return this.#ordered.all();
  }

  /** Returns sorted ids of hosts in memory that include all those with a prefix. */
  hostIdsIncluding(prefix: string): readonly string[] {
    return this.#ordered.including(prefix);
  }

  /** Returns the sorted ids of the hosts in memory that pass a test. If few do, it costs far less than {@link Catalogue.hostIds}. */
  hostIdsWhere(test: (host: HostState) => boolean): string[] {
    const hostIds: string[] = [];
    this.#hosts.forEach((host, hostId) => {
      if (test(host)) hostIds.push(hostId);
    });
    return hostIds.sort();
  }

  /** The state of a host; undefined when it is not known, or not in memory. */
  host(hostId: string): HostState | undefined {
    return this.#hosts.get(hostId);
  }

  /** Whether any host, in memory or not, has a series of a metric that has not retired. */
  hasMetric(name: string): boolean {
    return this.table.index.name(name) !== undefined || this.evicted.metrics.has(name);
  }

  /** Looks up hosts lazily by id, and yields undefined for those that are not in memory. */
  *hostsOf(hostIds: Iterable<string>): Generator<HostState | undefined, void, void> {
    for (const hostId of hostIds) yield this.#hosts.get(hostId);
  }

  /** The hosts in memory, in no order. */
  allHosts(): Iterable<HostState> {
    return this.#hosts.values();
  }

  /** A host by its number in the table. */
  hostAt(number: number): HostState {
    return this.#hosts.at(number)!;
  }

  /** Returns a host's state, and creates it if necessary. @throws if the host is evicted: the caller must restore it first */
  ensureHost(hostId: string): HostState {
    const known = this.#hosts.get(hostId);
    if (known !== undefined) return known;
    if (this.evicted.has(hostId)) throw new Error(`the state of ${hostId} has not been read back`);
    return this.#add(hostId);
  }

  #add(hostId: string): HostState {
    const host = new HostState(hostId, this.table, this.#hosts.nextIndex, this.retired);
    this.#hosts.set(hostId, host);
    this.#ordered.add(hostId);
    return host;
  }

  /**
   * Evicts hosts from memory. The store must already have their current state. An outline of each host stays, so that it is
   * still listed and counted. A host must be restored before its fragments are admitted or observed. O(hosts + their series).
   */
  evict(hostIds: Iterable<string>): void {
    const known = [...hostIds].filter((hostId) => this.#hosts.has(hostId));
    // Leaving `evictions` unchanged spares paused loops a restart.
    if (known.length === 0) return;
    for (const hostId of known) {
      const host = this.#hosts.get(hostId)!;
      this.evicted.add(host.outline(), host.series.all(), host.endedSeries());
    }
    this.forget(known);
    // The cache would keep the layouts that only these hosts had. The others stay in their series lists.
    this.#layouts = new Layouts();
    this.#evictions++;
  }

  /** Drops all that is known of hosts, in memory or evicted, so that the store can reload them in the same turn of the event loop. */
  discard(hostIds: readonly string[]): void {
    this.forget(hostIds);
    for (const hostId of hostIds) {
      if (this.evicted.has(hostId)) this.evicted.delete(hostId);
      this.retired.delete(hostId);
    }
    this.#evictions++;
  }

  /**
   * Loads an evicted host back into memory, and does nothing for other hosts. Its series may have changed since the eviction if
   * other processes write to the store.
   *
   * @param fill - fills the new state from the store
   */
  restore(hostId: string, fill: (host: HostState) => void): void {
    const outline = this.evicted.get(hostId);
    if (outline === undefined) return;
    const host = this.#add(hostId);
    this.retired.delete(hostId);
    fill(host);
    host.firstSeenMs = outline.firstSeenMs;
    this.evicted.delete(hostId);
  }

  /**
   * Decides which samples of a fragment may be stored, and records their series and last values. Samples of series that the host
   * already has always pass. New series pass in the order of the fragment until the host reaches its series limit, against which
   * ended series ({@link HostState.endedSeries}) do not count. A fragment with the same series as an earlier one is recognised by
   * comparing bytes, without being decoded. A fragment above the limit is decoded and encoded again each time.
   *
   * A series is new if this catalogue does not have it. A store that shares its data with other writers must therefore load a
   * host's series ({@link Catalogue.addSeries}) before it admits the host's first fragment. Two writers that admit for one host
   * concurrently may exceed its limit, and the excess is counted (R28).
   *
   * @param last - the host's state from an earlier admission, which saves a lookup
   * @param isFull - whether all new series are refused
   * @throws {StoreError} STORE_FRAGMENT_INVALID, and then nothing has changed
   */
  admit(fragment: Fragment, last?: HostState, isFull = false): Admission {
    assertInstant(fragment.timestampMs);
    const known = last === undefined || last.isForgotten ? this.#hosts.get(fragment.hostId) : last;
    if (known !== undefined && updateRepeated(known.seriesLists, fragment)) {
      see(known, fragment.timestampMs);
      return { fragment, host: known, newSeries: noSeries, refusedSamples: noSamples };
    }
    const samples = decodeSamples(fragment.bytes);
    const refusedSamples = this.#beyondLimit(known, samples, fragment.timestampMs, isFull);
    if (refusedSamples.length === 0)
      return { fragment, refusedSamples, ...this.#observeNew(fragment, samples) };
    const host = known ?? this.ensureHost(fragment.hostId);
    const rest = without(fragment, samples, refusedSamples);
    if (rest === undefined) return { fragment: undefined, host, newSeries: noSeries, refusedSamples };
    return { fragment: rest, refusedSamples, ...this.observe(rest) };
  }

  /**
   * As `Catalogue.admit`, for senders that cut their series into other fragments each time: each sample is looked up in the
   * host's dictionary, unless the fragment has slots of that dictionary. Only a fragment with a series that is not there is decoded.
   *
   * @param isLimited - whether to enforce the host's series limit
   * @throws {StoreError} STORE_FRAGMENT_INVALID, and then nothing has changed
   */
  admitBySeries(
    fragment: Fragment,
    isLimited: boolean,
    { isFull = false, decode = decodeSamples }: SlotAdmissionOptions = noOptions,
  ): SlotAdmission {
    const { hostId, timestampMs } = fragment;
    assertInstant(timestampMs);
    const known = this.#hosts.get(hostId);
    const dictionary =
      known?.dictionary ?? new SeriesDictionary(known?.hostId ?? hostId, this.#dictionaryMemory);
    const given = slotsOf(fragment);
    const found = given?.dictionary === dictionary ? given : dictionary.find(fragment.bytes);
    const samples = found.isKnown ? [] : decode(fragment.bytes);
    const refusedSamples =
      isLimited && !found.isKnown ? this.#beyondLimit(known, samples, timestampMs, isFull) : noSamples;
    const host = known ?? this.ensureHost(hostId);
    if (refusedSamples.length > 0) {
      const rest = without(fragment, samples, refusedSamples);
      if (rest === undefined) return { fragment: undefined, host, found, refusedSamples };
      return { ...this.admitBySeries(rest, false), refusedSamples };
    }
    host.dictionary = found.dictionary;
    if (!found.isKnown) {
      found.dictionary.add(fragment.bytes, found, (place) => {
        const { number, isNew } = host.series.add(samples[place]!);
        if (isNew) this.#count(host);
        if (isNew && hasInstance(samples[place]!)) host.retired?.unchecked.add(number);
        return { number, flags: samples[place]!.flags };
      });
    }
    found.dictionary.update(found, timestampMs);
    see(host, timestampMs);
    host.firstSeenMs = Math.min(host.firstSeenMs, timestampMs);
    return { fragment, host, found, refusedSamples };
  }

  /** Returns the indexes of the samples whose series would exceed the host's limit. */
  #beyondLimit(
    host: HostState | undefined,
    samples: readonly Sample[],
    timestampMs: number,
    isFull: boolean,
  ): readonly number[] {
    if (isFull) {
      const newPlaces = [...samples.keys()].filter((place) => host?.series.has(samples[place]!) !== true);
      return refusedSamplesOf(new SeriesRoom(noCounts, noRoom), samples, newPlaces);
    }
    const retired = host?.retired?.countMin ?? 0;
    const withRetired = ({ size, withInstance }: SeriesCounts = noCounts): SeriesCounts => ({
      size: size + retired,
      withInstance: withInstance + retired,
    });
    const counts = withRetired(host?.series);
    if (samples.length <= new SeriesRoom(counts, this.#limits, withRetired()).least) return noSamples;
    const numbers = samples.map((sample) => this.table.find(sample));
    const newPlaces = [...numbers.keys()].filter((place) => host?.series.hasNumber(numbers[place]!) !== true);
    const refusedBy = (room: SeriesRoom): number[] => refusedSamplesOf(room, samples, newPlaces);
    const refused = refusedBy(new SeriesRoom(counts, this.#limits, withRetired()));
    if (refused.length === 0 || host === undefined) return refused;
    const ended = host.endedSeries(timestampMs);
    for (const number of numbers) ended.resume(number, timestampMs);
    return refusedBy(new SeriesRoom(counts, this.#limits, withRetired(ended)));
  }

  /**
   * Records a fragment without applying the series limit, for imports and recovery.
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
    // `unshift` would reserve 17 elements, and most hosts have one list.
    host.seriesLists = [new HostSeriesList(fragment, this.#layouts, numbers)].concat(host.seriesLists);
    return newSeries;
  }

  /** @returns the numbers of the samples' series; those new or changed are added to `newSeries` */
  #addAll(host: HostState, samples: readonly Series[], newSeries: Series[]): Int32Array {
    const numbers = new Int32Array(samples.length);
    for (const [place, sample] of samples.entries()) {
      const { number, isNew, hasChanged } = host.series.add(sample);
      numbers[place] = number;
      if (isNew) this.#countNew(host, sample);
      if (hasChanged) newSeries.push(host.series.at(number));
    }
    return this.table.lists.made(numbers, (list) => list);
  }

  /**
   * Adds a stored series list to a host, given as its newest fragment, and adds any of its series that the host lacks.
   *
   * @param bytes - canonical; not kept
   * @returns the series list, which is appended to the host's lists
   */
  addSeriesList(host: HostState, timestampMs: number, bytes: Uint8Array): HostSeriesList {
    host.firstSeenMs = Number.NEGATIVE_INFINITY;
    const numbers = this.#addAll(host, decodeSamples(bytes), []);
    const seriesList = new HostSeriesList({ timestampMs, bytes }, this.#layouts, numbers);
    host.seriesLists = host.seriesLists.concat(seriesList);
    return seriesList;
  }

  /**
   * Adds a stored series to a host, or lowers its kind (R4), while a store loads its state. This marks
   * {@link HostState.firstSeenMs} as unknown; a store that knows the value sets it afterwards.
   *
   * @returns whether anything changed
   */
  addSeries(host: HostState, series: Series): boolean {
    host.firstSeenMs = Number.NEGATIVE_INFINITY;
    const { isNew, hasChanged } = host.series.add(series);
    if (isNew) this.#countNew(host, series);
    return hasChanged;
  }

  #count(host: HostState): void {
    this.#series++;
    if (this.#isLarge(host)) this.#largeHosts.add(host);
  }

  #isLarge({ series }: HostState): boolean {
    return series.size > Math.min(this.#limits.maxSeriesPerHost, this.#limits.maxSeriesPerSource);
  }

  /** Counts a new series that is not in the dictionary. Only those in it can be stored as unchecked, so the host is counted again. */
  #countNew(host: HostState, series: Series): void {
    this.#count(host);
    if (hasInstance(series)) host.retired?.invalidateCount();
  }

  /**
   * Removes ended series from memory, and keeps only their number and time range. The store must be able to find their last values.
   * O(series of the host).
   *
   * @param lastMsByNumber - some of {@link HostState.retirableSeries}
   */
  retire(host: HostState, lastMsByNumber: ReadonlyMap<number, number>): void {
    if (lastMsByNumber.size === 0) return;
    const retired =
      host.retired ??
      new RetiredSeries({ untilMs: -timeMsMax, oldestMs: timeMsMax, count: 0, isExact: true });
    this.retired.set(host.hostId, retired);
    for (const lastMs of lastMsByNumber.values()) {
      retired.untilMs = Math.max(retired.untilMs, lastMs);
      retired.oldestMs = Math.min(retired.oldestMs, lastMs);
    }
    retired.count += lastMsByNumber.size;
    retired.version++;
    const numbers = new Set(lastMsByNumber.keys());
    this.#dropLastValues(host, numbers);
    const removal = new Removal();
    removal.take(host, host.dropSeries(numbers));
    this.#remove(removal);
    this.table.reuseNumbers();
  }

  /**
   * Moves retired series back into memory, regardless of limits, and folds their kinds and last values with those of new samples.
   *
   * @param lastValues - of retired series, which the catalogue lacks or has as unchecked
   */
  resume(host: HostState, lastValues: readonly LatestSample[]): void {
    const { hostId, retired } = host;
    if (retired === undefined || lastValues.length === 0) return;
    for (const [timestampMs, samples] of Map.groupBy(lastValues, (sample) => sample.timestampMs))
      this.admitBySeries(fragmentFromSamples(hostId, timestampMs, samples), false);
    for (const sample of lastValues)
      if (retired.unchecked.delete(this.table.find(sample)) && retired.count > 0) retired.count--;
    retired.version++;
    host.forgetEndedSeries();
  }

  /**
   * Replaces the last values of some series of some hosts, also by older ones, after samples were deleted. A series that has none in
   * `lastValues` is removed. The hosts stay. Each postings list changes once, so many hosts should be passed together.
   *
   * @returns the keys of the removed series by host id
   */
  replaceLastValues(updates: Iterable<LastValueUpdate>): Trimmed["series"] {
    const removal = new Removal();
    for (const update of updates) if (update.series.length > 0) this.#replaceLastValues(update, removal);
    return this.#remove(removal).series;
  }

  #replaceLastValues({ host, series, lastValues }: LastValueUpdate, removal: Removal): void {
    const numbers = new Set(series.map((one) => this.table.find(one)));
    this.#dropLastValues(host, numbers);
    for (const sample of lastValues) {
      // The series keeps its kind, even if the sample that had it was deleted.
      host.setUnlisted(seriesKey(sample), { ...sample, kind: host.series.kindOf(sample) });
      numbers.delete(this.table.find(sample));
    }
    // A retired series may have the newest sample. The store finds that out when it counts them again.
    host.lastSeenMs = Math.max(host.newestMs, Math.min(host.lastSeenMs, host.retired?.untilMs ?? 0));
    removal.add(host, host.dropSeries(numbers), this.table);
  }

  #dropLastValues(host: HostState, numbers: ReadonlySet<number>): void {
    for (const seriesList of host.seriesLists.splice(0)) {
      const rest = this.#listWithout(host, seriesList, numbers);
      if (rest !== undefined) host.seriesLists.push(rest);
    }
    host.dictionary = host.dictionary?.without(numbers);
    if (host.unlistedLatest.size === 0) return;
    for (const number of numbers)
      if (this.table.has(number)) host.deleteUnlisted(seriesKey(this.table.at(number)));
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

  /** Runs {@link Catalogue.trimInParts} to completion without pausing. @returns everything that it removed */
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
   * Removes the series whose last value is older than `beforeMs`, the hosts that have no series left, and the hosts without
   * series whose metadata is older. Each call of `next` works for a few milliseconds and returns what it removed. Between two
   * parts the catalogue is consistent and may be changed, but a host that is {@link Trimmed.unfinished} must not be evicted.
   *
   * If only some of a host's retired series may be older, their count is invalidated, and the host stays.
   *
   * @param hostIds - limits the trim to these hosts; by default it covers all hosts in memory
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
      const hadSeries = !host.isEmpty;
      this.#trimRetired(host, beforeMs, removal);
      if (host.isEmpty) {
        if (hadSeries || Math.max(host.lastSeenMs, host.describedMs) < beforeMs)
          removal.hosts.push(host.hostId);
        continue;
      }
      if (!host.forgetValues(beforeMs)) continue;
      // A series that a late sample has brought back may have a newer value among the retired ones.
      host.retired?.invalidateCount();
      for (let isLast = false; !isLast; ) {
        const steps = lookSteps * host.series.size;
        const dropped = host.dropUnseen(droppedPerPart);
        isLast = dropped.length < droppedPerPart;
        removal.add(host, dropped, this.table);
        if (isLast && host.isEmpty) removal.hosts.push(host.hostId);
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

  #trimRetired({ hostId, retired }: HostState, beforeMs: number, removal: Removal): void {
    if (retired === undefined || !(retired.oldestMs < beforeMs)) return;
    const areAllOlder = retired.untilMs < beforeMs;
    if (areAllOlder || retired.isExact) removal.series.set(hostId, []);
    retired.invalidateCount();
    if (!areAllOlder) return;
    removal.retiredSeries += retired.count;
    this.retired.delete(hostId);
  }

  /**
   * Removes hosts from memory with all their series, for example after they were removed from the store. It does not pause.
   * O(hosts + their series + the postings lists of these series).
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
    host.series.disown();
    host.isForgotten = true;
    host.dictionary?.release();
    this.#hosts.delete(host.hostId);
    this.#largeHosts.delete(host);
    if (!this.evicted.has(host.hostId)) this.retired.delete(host.hostId);
    this.#ordered.drop();
  }
}

/** Collects the series and hosts to remove from a catalogue in one batch. */
class Removal implements Trimmed {
  readonly series = new Map<string, readonly string[]>();
  readonly hosts: string[] = [];
  unfinished: string | undefined;
  retiredSeries = 0;
  /** Maps a series number to the hosts that lose the series. */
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

  /** Records which series a host has dropped, without their keys. */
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
function updateRepeated(seriesLists: HostSeriesList[], fragment: Fragment): boolean {
  for (let i = 0; i < seriesLists.length; i++) {
    if (seriesLists[i]!.hasLayoutOf(fragment)) return updateAt(seriesLists, i, fragment);
  }
  for (let i = 0; i < seriesLists.length; i++) if (updateAt(seriesLists, i, fragment)) return true;
  return false;
}

/** Updates a series list when the fragment repeats it, and then moves it to the front. */
function updateAt(seriesLists: HostSeriesList[], index: number, fragment: Fragment): boolean {
  const seriesList = seriesLists[index]!;
  if (!seriesList.update(fragment)) return false;
  if (index > 0) {
    seriesLists.splice(index, 1);
    seriesLists.unshift(seriesList);
  }
  return true;
}
