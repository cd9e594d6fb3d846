import { type FragmentContent, NewestFragment } from "../fragment/newest-fragment.ts";
import { compareBits, valueBits } from "../sample/fold.ts";
import type { Layouts } from "../sample/layout.ts";
import { seriesKey } from "../sample/sample.ts";
import type { HostLatest, LatestSample } from "../store.ts";
import { EndedSeries } from "./ended-series.ts";
import type { HostOutline } from "./evicted-hosts.ts";
import { isKeyBefore } from "./key-order.ts";
import type { RetiredSeries, RetirementAges } from "./retired-series.ts";
import type { LastValueVisitor, SeriesDictionary } from "./series-dictionary.ts";
import type { SeriesFilter } from "./series-filter.ts";
import { hasInstance } from "./series-limits.ts";
import { SeriesSet } from "./series-set.ts";
import type { SeriesTable } from "./series-table.ts";
import { type InTurns, lookSteps, type StepBudget, sorted, turnSteps } from "./turns.ts";

/** The number of series whose last values are gathered without a pause. */
const seriesAtOnce = 1_024;
/** The cost of gathering one last value, in steps of a {@link StepBudget}. */
const sampleSteps = 16;
/** The fixed cost of a host, in steps. */
const hostSteps = 32;
/** Last values of up to this share of a host's series are sorted. More are put in order by scanning the host's sorted series. */
const sortedShareMax = 1 / 8;
/** How often gathering with pauses is attempted on a host that keeps changing. After that it runs without pauses. */
const attemptsMax = 3;
/** The ended series of a larger host are counted again only when the timestamp has moved by {@link recountMs}. */
const alwaysCountedMax = 256;
const recountMs = 60_000;

const noMetadata: Readonly<Record<string, string>> = Object.freeze({});
const noUnlisted: ReadonlyMap<string, LatestSample> = new Map();

/** For each series number, whether it has last values before and since a timestamp. {@link HostState.withoutEnded} resets the entries that it reads. */
let marks = new Uint8Array(0);
const mark = { before: 1, since: 2 } as const;

/** The newest fragment of a host with one series list, and the numbers of its series. */
export class HostSeriesList extends NewestFragment {
  /** The series numbers in the order of the fragment. Hosts that run the same program share the array. */
  readonly numbers: Int32Array;

  constructor(newest: FragmentContent, layouts: Layouts, numbers: Int32Array) {
    super(newest, layouts);
    this.numbers = numbers;
  }
}

/** The in-memory state of one host: its metadata, its series and their last values. */
export class HostState {
  readonly hostId: string;
  /** The timestamp of the newest sample; 0 before the first. */
  lastSeenMs = 0;
  /** A lower bound on the timestamps of the host's samples. It is −∞ after state with an unknown first timestamp was loaded. */
  firstSeenMs: number = Number.POSITIVE_INFINITY;
  metadata: Readonly<Record<string, string>> = noMetadata;
  /** When metadata was set last, by the store's clock; 0 when that is not known. */
  describedMs = 0;
  /** Whether the catalogue has dropped this object. If the host returns, it gets a new one. */
  isForgotten = false;
  readonly series: SeriesSet;
  /** Most recently used first. */
  seriesLists: HostSeriesList[] = [];
  #unlisted: Map<string, LatestSample> | undefined;
  #dictionary: SeriesDictionary | undefined;
  readonly #table: SeriesTable;
  /** The last result of {@link HostState.endedSeries}. */
  #ended: EndedSeries | undefined;
  readonly #retiredByHost: ReadonlyMap<string, RetiredSeries> | undefined;

  /**
   * @param host - the host's number in the table
   * @param retiredByHost - see `Catalogue.retired`
   */
  constructor(
    hostId: string,
    table: SeriesTable,
    host: number,
    retiredByHost?: ReadonlyMap<string, RetiredSeries>,
  ) {
    this.#retiredByHost = retiredByHost;
    this.hostId = hostId;
    this.series = new SeriesSet(table, host);
    this.#table = table;
  }

  /** The last values of the series that came through `Catalogue.admitBySeries`. */
  get dictionary(): SeriesDictionary | undefined {
    return this.#dictionary;
  }

  set dictionary(dictionary: SeriesDictionary | undefined) {
    if (dictionary === this.#dictionary) return;
    this.#dictionary?.release();
    this.#dictionary = dictionary;
  }

  /** Last values of series that are in none of the series lists kept, by series key. */
  get unlistedLatest(): ReadonlyMap<string, LatestSample> {
    return this.#unlisted ?? noUnlisted;
  }

  setUnlisted(key: string, sample: LatestSample): void {
    this.#unlisted ??= new Map();
    this.#unlisted.set(key, sample);
  }

  deleteUnlisted(key: string): void {
    this.#unlisted?.delete(key);
  }

  /** The host's retired series, which {@link HostState.series} lacks; undefined if none has retired. */
  get retired(): RetiredSeries | undefined {
    return this.#retiredByHost?.get(this.hostId);
  }

  /** Whether the host certainly has no series, not even retired ones. */
  get isEmpty(): boolean {
    if (this.series.size > 0) return false;
    const { retired } = this;
    return retired === undefined || (retired.isExact && retired.count === 0);
  }

  /** Sets metadata. Other keys keep their values. */
  describe(metadata: Readonly<Record<string, string>>, nowMs: number): void {
    this.metadata = { ...this.metadata, ...metadata };
    this.describedMs = nowMs;
  }

  /**
   * Returns the last value of each series (R19), sorted by series key, with the kind that the series has on this host.
   * O(samples of its series lists), or O(series of the metrics) if the filter names them.
   *
   * @param filter - series that do not pass are left out
   */
  latest(filter?: SeriesFilter): HostLatest {
    const newest = this.#newest(filter);
    const samples =
      this.#few(newest)?.sort((a, b) => (isKeyBefore(a, b) ? -1 : 1)) ??
      inOrderOf(this.series.numbers(), newest);
    return { hostId: this.hostId, lastSeenMs: this.lastSeenMs, samples };
  }

  /** Returns the cost of {@link HostState.latest} in steps; undefined if it is too much to do without a pause. */
  latestSteps(filter?: SeriesFilter): number | undefined {
    const { size } = this.series;
    if (size <= seriesAtOnce) return hostSteps + size * (filter?.hasConditions ? lookSteps : sampleSteps);
    if (filter?.nameHashes === undefined) return undefined;
    let examined = this.unlistedLatest.size + (this.#slotsOf(filter)?.length ?? 0);
    for (const { numbers } of this.seriesLists) examined += numbers.length;
    return examined > seriesAtOnce ? undefined : hostSteps + examined * sampleSteps;
  }

  /** Returns the dictionary's slots of the metrics that a filter names; undefined if it names none. */
  #slotsOf(filter: SeriesFilter | undefined): readonly number[] | undefined {
    const { dictionary } = this;
    const nameHashes = filter?.nameHashes;
    if (dictionary === undefined || nameHashes === undefined) return undefined;
    if (nameHashes.length === 1) return dictionary.slotsOfName(nameHashes[0]!);
    return nameHashes.flatMap((nameHash) => dictionary.slotsOfName(nameHash));
  }

  /**
   * As {@link HostState.latest}, but with pauses, because a host may have tens of thousands of series.
   *
   * @param gathered - is called before each pause, with the number of values so far
   */
  *latestInTurns(
    budget: StepBudget,
    filter?: SeriesFilter,
    gathered: (values: number) => void = () => {},
  ): InTurns<HostLatest> {
    const steps = this.latestSteps(filter);
    for (let attempt = 0; steps === undefined && attempt < attemptsMax; attempt++) {
      const newest = new Map<number, LatestSample>();
      const work = this.#samplesInTurns(newest, budget, filter);
      let turn = work.next();
      for (; turn.done !== true; turn = work.next()) {
        gathered(newest.size);
        yield;
      }
      if (turn.value !== undefined)
        return { hostId: this.hostId, lastSeenMs: this.lastSeenMs, samples: turn.value };
    }
    if (budget.isOver(steps ?? turnSteps)) yield;
    return this.latest(filter);
  }

  /** Returns undefined if a series list was dropped or series numbers were reassigned during a pause. */
  *#samplesInTurns(
    newest: Map<number, LatestSample>,
    budget: StepBudget,
    filter: SeriesFilter | undefined,
  ): InTurns<LatestSample[] | undefined> {
    const { generation } = this.#table;
    const hasChanged = (): boolean => this.#table.generation !== generation;
    for (const sample of [...this.unlistedLatest.values()]) {
      this.#addUnlisted(newest, sample, filter);
      if (!budget.isOver(sampleSteps)) continue;
      yield;
      if (hasChanged()) return undefined;
    }
    for (const seriesList of [...this.seriesLists]) {
      // The memory of a dropped list may have been reused.
      if (!this.seriesLists.includes(seriesList)) return undefined;
      this.#addSeriesList(newest, seriesList, filter);
      if (!budget.isOver(seriesList.numbers.length * sampleSteps)) continue;
      yield;
      if (hasChanged()) return undefined;
    }
    const { dictionary } = this;
    const slots = this.#slotsOf(filter);
    for (
      let from = 0;
      dictionary !== undefined && from < (slots?.length ?? dictionary.size);
      from += seriesAtOnce
    ) {
      this.#addDictionary(newest, dictionary, filter, slots, from, from + seriesAtOnce);
      if (!budget.isOver(seriesAtOnce * sampleSteps)) continue;
      yield;
      if (hasChanged() || this.dictionary !== dictionary) return undefined;
    }
    const few = this.#few(newest);
    if (few !== undefined) return yield* sorted(few, isKeyBefore, budget);
    const numbers = yield* this.series.numbersInTurns(budget);
    if (numbers === undefined || hasChanged()) return undefined;
    return inOrderOf(numbers, newest);
  }

  /** Lists a few last values, unsorted. Returns undefined if scanning the host's sorted series is faster than sorting them. */
  #few(newest: ReadonlyMap<number, LatestSample>): LatestSample[] | undefined {
    if (newest.size > 1 && newest.size > sortedShareMax * this.series.size) return undefined;
    const samples: LatestSample[] = [];
    for (const [number, sample] of newest) if (this.series.hasNumber(number)) samples.push(sample);
    return samples;
  }

  #newest(filter: SeriesFilter | undefined): Map<number, LatestSample> {
    const newest = new Map<number, LatestSample>();
    for (const sample of this.unlistedLatest.values()) this.#addUnlisted(newest, sample, filter);
    for (const seriesList of this.seriesLists) this.#addSeriesList(newest, seriesList, filter);
    if (this.dictionary !== undefined)
      this.#addDictionary(newest, this.dictionary, filter, this.#slotsOf(filter));
    return newest;
  }

  /** Adds the last values at the indexes [`from`, `to`) of some slots, by default of all. */
  #addDictionary(
    newest: Map<number, LatestSample>,
    dictionary: SeriesDictionary,
    filter: SeriesFilter | undefined,
    slots: readonly number[] | undefined,
    from = 0,
    to: number = dictionary.size,
  ): void {
    const add: LastValueVisitor = (number, timestampMs, high, low, flags) => {
      if (filter !== undefined && (timestampMs < filter.sinceMs || !filter.passes(this.#table, number)))
        return;
      const known = newest.get(number);
      if (known !== undefined && !isNewer(timestampMs, high, low, flags, known)) return;
      newest.set(number, this.#sample(number, timestampMs, high, low, flags));
    };
    const end = Math.min(to, slots?.length ?? dictionary.size);
    for (let i = from; i < end; i++) dictionary.visitSlot(add, slots === undefined ? i : slots[i]!);
  }

  #addUnlisted(
    newest: Map<number, LatestSample>,
    sample: LatestSample,
    filter: SeriesFilter | undefined,
  ): void {
    if (filter !== undefined && (sample.timestampMs < filter.sinceMs || !filter.matches(sample))) return;
    const number = this.#table.find(sample);
    if (this.series.hasNumber(number)) newest.set(number, { ...sample, kind: this.series.at(number).kind });
  }

  #addSeriesList(
    newest: Map<number, LatestSample>,
    seriesList: HostSeriesList,
    filter: SeriesFilter | undefined,
  ): void {
    const { numbers, timestampMs } = seriesList;
    if (filter !== undefined && timestampMs < filter.sinceMs) return;
    const places = filter?.hasConditions ? filter.placesIn(this.#table, numbers) : undefined;
    seriesList.visit((place, high, low, flags) => {
      const number = numbers[place]!;
      const known = newest.get(number);
      if (known !== undefined && !isNewer(timestampMs, high, low, flags, known)) return;
      newest.set(number, this.#sample(number, timestampMs, high, low, flags));
    }, places);
  }

  #sample(number: number, timestampMs: number, high: number, low: number, flags: number): LatestSample {
    const { name, labels, kind } = this.series.at(number);
    bits[0] = low;
    bits[1] = high;
    const value = double[0]!;
    const sample = { name, labels, kind, value, flags, timestampMs };
    return Number.isNaN(value) ? { ...sample, nan: { high, low } } : sample;
  }

  /** Numbers of the series whose last value is known and not before a timestamp; undefined when none is before it. */
  seenSince(startMs: number): ReadonlySet<number> | undefined {
    return this.#oldestMs >= startMs ? undefined : this.#withValueSince(startMs);
  }

  /** The timestamp of the oldest last value. */
  get #oldestMs(): number {
    let oldestMs = this.dictionary?.oldestMs ?? Number.POSITIVE_INFINITY;
    for (const { timestampMs } of this.seriesLists) oldestMs = Math.min(oldestMs, timestampMs);
    for (const { timestampMs } of this.unlistedLatest.values()) oldestMs = Math.min(oldestMs, timestampMs);
    return oldestMs;
  }

  #withValueSince(startMs: number): Set<number> {
    const fresh = new Set<number>();
    this.#visitTimestamps((number, timestampMs) => {
      if (timestampMs >= startMs) fresh.add(number);
    });
    return fresh;
  }

  /** Visits the timestamps of all last values, without reading the values. */
  #visitTimestamps(visitor: (number: number, timestampMs: number) => void): void {
    for (const { numbers, timestampMs } of this.seriesLists)
      for (const number of numbers) visitor(number, timestampMs);
    for (const sample of this.unlistedLatest.values()) visitor(this.#table.find(sample), sample.timestampMs);
    this.dictionary?.visit(visitor);
  }

  /** Numbers of the series whose last value is known and before a timestamp; undefined when there is none. */
  lastSeenBefore(startMs: number): ReadonlySet<number> | undefined {
    if (this.#oldestMs >= startMs) return undefined;
    const stale = new Set<number>();
    this.#visitTimestamps((number, timestampMs) => {
      if (timestampMs < startMs) stale.add(number);
    });
    this.#visitTimestamps((number, timestampMs) => {
      if (timestampMs >= startMs) stale.delete(number);
    });
    return stale;
  }

  /** Removes the series whose last value is known and before a timestamp from a list of numbers. O(series of the host). */
  withoutEnded(numbers: readonly number[], startMs: number): readonly number[] {
    if (numbers.length === 0 || this.#oldestMs >= startMs) return numbers;
    if (marks.length < this.#table.bound) marks = new Uint8Array(2 * this.#table.bound);
    for (const number of numbers) marks[number] = 0;
    this.#visitTimestamps((number, timestampMs) => {
      marks[number]! |= timestampMs < startMs ? mark.before : mark.since;
    });
    return numbers.filter((number) => marks[number] !== mark.before);
  }

  /**
   * The series that have ended at a timestamp; by default, just after the host's newest sample. O(series), so a large host reuses
   * the result for timestamps within a minute.
   */
  endedSeries(atMs: number = this.lastSeenMs + 1): EndedSeries {
    const last = this.#ended;
    if (last !== undefined && this.series.size > alwaysCountedMax && Math.abs(atMs - last.atMs) < recountMs)
      return last;
    this.#ended = new EndedSeries(this.series, atMs, (visitor) => this.#visitLastValues(visitor));
    return this.#ended;
  }

  /**
   * Returns the timestamps of the last values of the series that are old enough to retire, by number. Their age is judged by the
   * earlier of the clock and the host's newest sample, so that neither a wrong clock nor an outage retires live series. O(series).
   */
  retirableSeries(ages: RetirementAges, nowMs: number): Map<number, number> {
    const atMs = Math.min(nowMs, this.lastSeenMs) + 1;
    const ended = new EndedSeries(this.series, atMs, (visitor) => this.#visitLastValues(visitor), ages);
    const unchecked = this.retired?.unchecked;
    const retirable = new Map<number, number>();
    for (const [number, lastMs] of ended.entries())
      if (hasInstance(this.series.at(number)) && unchecked?.has(number) !== true)
        retirable.set(number, lastMs);
    return retirable;
  }

  /** Discards the cached result of {@link HostState.endedSeries}. */
  forgetEndedSeries(): void {
    this.#ended = undefined;
  }

  /** Visits all last values. A series that is in several series lists has one in each. */
  #visitLastValues(visitor: LastValueVisitor): void {
    for (const seriesList of this.seriesLists) {
      const { numbers, timestampMs } = seriesList;
      seriesList.visit((place, high, low, flags) => visitor(numbers[place]!, timestampMs, high, low, flags));
    }
    for (const sample of this.unlistedLatest.values()) {
      const { high, low } = valueBits(sample);
      visitor(this.#table.find(sample), sample.timestampMs, high, low, sample.flags);
    }
    this.dictionary?.visit(visitor);
  }

  /** Returns the summary that stays in memory when the host is evicted. */
  outline(): HostOutline {
    const { hostId, lastSeenMs, firstSeenMs, series } = this;
    const oldestMs = series.size === 0 ? Math.max(lastSeenMs, this.describedMs) : this.#oldestMs;
    return { hostId, lastSeenMs, firstSeenMs, oldestMs, series: series.size };
  }

  /** The timestamp of the newest last value; 0 when there is none. */
  get newestMs(): number {
    let newestMs = 0;
    this.#visitLastValues((_number, timestampMs) => {
      newestMs = Math.max(newestMs, timestampMs);
    });
    return newestMs;
  }

  /** Drops some series, given by number, which have no last value any more; see `SeriesSet.drop`. */
  dropSeries(numbers: ReadonlySet<number>): number[] {
    return this.#drop((number) => numbers.has(number));
  }

  #drop(isDropped: (number: number) => boolean, max?: number): number[] {
    this.#ended = undefined;
    const dropped = this.series.drop(isDropped, max);
    const unchecked = this.retired?.unchecked;
    if (unchecked !== undefined) for (const number of dropped) unchecked.delete(number);
    return dropped;
  }

  /** Forgets last values from before a timestamp, but not their series. @returns whether there were any */
  forgetValues(beforeMs: number): boolean {
    // The negation keeps everything if `beforeMs` is NaN.
    const seriesLists = this.seriesLists.filter(({ timestampMs }) => !(timestampMs < beforeMs));
    const known = this.seriesLists.length + this.unlistedLatest.size;
    this.seriesLists.splice(0, this.seriesLists.length, ...seriesLists);
    for (const [key, { timestampMs }] of this.unlistedLatest)
      if (timestampMs < beforeMs) this.deleteUnlisted(key);
    const { dictionary } = this;
    this.dictionary = dictionary?.since(beforeMs);
    return this.seriesLists.length + this.unlistedLatest.size < known || this.dictionary !== dictionary;
  }

  /** Drops up to `max` series that have no last value; see `SeriesSet.drop`. */
  dropUnseen(max: number): number[] {
    const seen = this.#withValueSince(Number.NEGATIVE_INFINITY);
    return this.#drop((number) => !seen.has(number), max);
  }

  /** Moves the last values of a series list that is being dropped to {@link HostState.unlistedLatest}. */
  dropSeriesList(seriesList: HostSeriesList): void {
    const { numbers, timestampMs } = seriesList;
    seriesList.visit((place, high, low, flags) => {
      const number = numbers[place]!;
      const key = seriesKey(this.series.at(number));
      const known = this.unlistedLatest.get(key);
      if (known === undefined || isNewer(timestampMs, high, low, flags, known))
        this.setUnlisted(key, this.#sample(number, timestampMs, high, low, flags));
    });
  }
}

/** Returns the last values in the order of `numbers`, skipping series that have none. */
function inOrderOf(numbers: ArrayLike<number>, newest: ReadonlyMap<number, LatestSample>): LatestSample[] {
  const samples: LatestSample[] = [];
  for (let place = 0; place < numbers.length; place++) {
    const sample = newest.get(numbers[place]!);
    if (sample !== undefined) samples.push(sample);
  }
  return samples;
}

/** Two views for converting bits to a double. The low half comes first, since Node runs on little-endian machines. */
const double = new Float64Array(1);
const bits = new Uint32Array(double.buffer);

function isNewer(
  timestampMs: number,
  high: number,
  low: number,
  flags: number,
  known: LatestSample,
): boolean {
  if (timestampMs !== known.timestampMs) return timestampMs > known.timestampMs;
  const other = valueBits(known);
  return compareBits(high, low, flags, other.high, other.low, known.flags) > 0;
}
