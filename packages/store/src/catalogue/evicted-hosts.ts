import type { CompiledMatchers } from "../matcher/matcher.ts";
import type { Series } from "../sample/sample.ts";
import type { TimeRange } from "../sample/time-range.ts";
import { MetricTally } from "./metric-tally.ts";
import { OrderedIds } from "./ordered-ids.ts";
import { hasInstance, type SeriesCounts, type SeriesLimits, SeriesRoom } from "./series-limits.ts";
import { SharedLists } from "./shared-lists.ts";
import { type InTurns, lookSteps, type StepBudget } from "./turns.ts";

/** What a catalogue keeps in memory of a host that it has evicted. */
export interface HostOutline {
  readonly hostId: string;
  /** These two are copied from `HostState`. */
  readonly lastSeenMs: number;
  readonly firstSeenMs: number;
  /** A trim up to this time removes nothing: the timestamp of the oldest last value or, without series, of the metadata. */
  readonly oldestMs: number;
  readonly series: number;
}

/** The counts of a host without series. */
const nothing = new Int32Array(0);

/** The initial capacity of the arrays, in hosts. */
const capacityMin = 64;
/** Up to this share of the hosts, sorting some ids is cheaper than looking for them among all. */
const sortedShareMax = 1 / 16;

/**
 * The hosts whose state is in the store and not in memory. Each takes a few hundred bytes, regardless of its series: its id,
 * and one index (its place) in several parallel arrays.
 */
export class EvictedHosts {
  /** The series of all evicted hosts, counted by metric. */
  readonly metrics: MetricTally = new MetricTally();
  readonly #places = new Map<string, number>();
  readonly #ordered = new OrderedIds((hostId) => this.#places.has(hostId));
  /** The host ids by place; undefined where a host was removed. */
  readonly #ids: (string | undefined)[] = [];
  readonly #free: number[] = [];
  /** For each place, the host's share of {@link metrics}, as pairs of a variant number and a count. Similar hosts share the array. */
  readonly #counted: Int32Array[] = [];
  readonly #lists = new SharedLists();
  /** For each place, how many series had ended when the host was last seen, if any had. */
  readonly #ended = new Map<number, SeriesCounts>();
  #lastSeenMs = new Float64Array(capacityMin);
  #firstSeenMs = new Float64Array(capacityMin);
  #oldestMs = new Float64Array(capacityMin);
  #seriesCounts = new Uint32Array(capacityMin);
  /** How many series have a label `instance`; see {@link SeriesLimits}. */
  #withInstance = new Uint32Array(capacityMin);
  #series = 0;
  /** No host was seen after this time. It does not decrease when a host is removed. */
  #seenMsMax = Number.NEGATIVE_INFINITY;

  get size(): number {
    return this.#places.size;
  }

  /** The number of series of all evicted hosts. A series that several hosts share counts once for each. */
  get series(): number {
    return this.#series;
  }

  /** Returns the sorted ids. The array is immutable, and is rebuilt in O(hosts) after hosts were added or removed. */
  ids(): readonly string[] {
    return this.#ordered.all();
  }

  /** Returns sorted ids that include all those with a prefix. */
  idsIncluding(prefix: string): readonly string[] {
    return this.#ordered.including(prefix);
  }

  has(hostId: string): boolean {
    return this.#places.has(hostId);
  }

  get(hostId: string): HostOutline | undefined {
    const place = this.#places.get(hostId);
    return place === undefined ? undefined : this.#at(place);
  }

  #at(place: number): HostOutline {
    return {
      hostId: this.#ids[place]!,
      lastSeenMs: this.#lastSeenMs[place]!,
      firstSeenMs: this.#firstSeenMs[place]!,
      oldestMs: this.#oldestMs[place]!,
      series: this.#seriesCounts[place]!,
    };
  }

  /**
   * Adds a host and counts its series. The host must not be present yet.
   *
   * @param ended - how many of the series have ended; by default none
   */
  add(outline: HostOutline, series: Iterable<Series>, ended?: SeriesCounts): void {
    const place = this.#free.pop() ?? this.#ids.length;
    if (ended !== undefined && ended.size > 0)
      this.#ended.set(place, { size: ended.size, withInstance: ended.withInstance });
    this.#put(place, outline);
    this.#counted[place] = this.#count(place, series);
  }

  #count(place: number, series: Iterable<Series>): Int32Array {
    const counts = new Map<number, number>();
    for (const one of series) {
      if (hasInstance(one)) this.#withInstance[place]!++;
      const number = this.metrics.add(one, 1);
      counts.set(number, (counts.get(number) ?? 0) + 1);
    }
    const ordered = [...counts].sort(([a], [b]) => a - b);
    return this.#lists.made(Int32Array.from(ordered.flat()), (list) => list);
  }

  #put(place: number, { hostId, lastSeenMs, firstSeenMs, oldestMs, series }: HostOutline): void {
    if (place === this.#seriesCounts.length) this.#grow();
    if (!this.#places.has(hostId)) this.#ordered.add(hostId);
    this.#places.set(hostId, place);
    this.#ids[place] = hostId;
    this.#lastSeenMs[place] = lastSeenMs;
    this.#seenMsMax = Math.max(this.#seenMsMax, lastSeenMs);
    this.#firstSeenMs[place] = firstSeenMs;
    this.#oldestMs[place] = oldestMs;
    this.#seriesCounts[place] = series;
    this.#series += series;
  }

  #grow(): void {
    const capacity = this.#ids.length + (this.#ids.length >> 1);
    this.#lastSeenMs = grown(this.#lastSeenMs, new Float64Array(capacity));
    this.#firstSeenMs = grown(this.#firstSeenMs, new Float64Array(capacity));
    this.#oldestMs = grown(this.#oldestMs, new Float64Array(capacity));
    this.#seriesCounts = grown(this.#seriesCounts, new Uint32Array(capacity));
    this.#withInstance = grown(this.#withInstance, new Uint32Array(capacity));
  }

  /** Records when a host's metadata was set. A host without series is kept until a trim passes that time. */
  describe(hostId: string, describedMs: number): void {
    const outline = this.get(hostId) ?? {
      hostId,
      lastSeenMs: 0,
      firstSeenMs: Number.NEGATIVE_INFINITY,
      series: 0,
    };
    if (outline.series > 0) return;
    const place = this.#places.get(hostId) ?? this.#free.pop() ?? this.#ids.length;
    this.#put(place, { ...outline, oldestMs: Math.max(outline.lastSeenMs, describedMs) });
  }

  /** Moves a host's last timestamp forward. */
  see(hostId: string, lastSeenMs: number): void {
    const place = this.#places.get(hostId)!;
    this.#lastSeenMs[place] = Math.max(this.#lastSeenMs[place]!, lastSeenMs);
    this.#seenMsMax = Math.max(this.#seenMsMax, lastSeenMs);
  }

  /** Removes a host, which must be present, and subtracts its series from the counts. */
  delete(hostId: string): void {
    const place = this.#places.get(hostId)!;
    const counted = this.#counted[place] ?? nothing;
    for (let i = 0; i < counted.length; i += 2) this.metrics.subtract(counted[i]!, counted[i + 1]!);
    this.#counted[place] = nothing;
    this.#withInstance[place] = 0;
    this.#ended.delete(place);
    this.#places.delete(hostId);
    this.#ordered.drop();
    this.#ids[place] = undefined;
    this.#free.push(place);
    this.#series -= this.#seriesCounts[place]!;
  }

  /** Whether a host is evicted and, if a range is given, may have samples in it. */
  isWithin(hostId: string, range: TimeRange | undefined): boolean {
    const place = this.#places.get(hostId);
    return place !== undefined && (range === undefined || this.#overlaps(place, range));
  }

  #overlaps(place: number, { startMs, endMs }: TimeRange): boolean {
    return this.#lastSeenMs[place]! >= startMs && this.#firstSeenMs[place]! <= endMs;
  }

  /** Returns the unsorted ids of the hosts that may have samples in a range. O(hosts), at a few nanoseconds each. */
  within(range: TimeRange): string[] {
    // Most queries ask for the last minutes, and most hosts are evicted because they have been silent for longer.
    if (range.startMs > this.#seenMsMax) return [];
    return this.#idsWhere((place) => this.#overlaps(place, range));
  }

  /**
   * Filters hosts down to those that may have a matching series, judging by metric names and label names only. Hosts that are not evicted
   * any more are kept.
   */
  *withMetric(
    hostIds: readonly string[],
    matchers: CompiledMatchers,
    budget: StepBudget,
  ): InTurns<readonly string[]> {
    if (matchers.onSeries.length === 0 || hostIds.length === 0) return hostIds;
    // A host that is evicted again during a pause may have variants that the search has not seen.
    const { lastNumber } = this.metrics;
    const numbers = yield* this.metrics.matching(matchers, budget);
    const results = new Map<Int32Array, boolean>();
    const found: string[] = [];
    for (const hostId of hostIds) {
      const place = this.#places.get(hostId);
      const counted = place === undefined ? undefined : (this.#counted[place] ?? nothing);
      let steps = lookSteps;
      if (counted !== undefined && !results.has(counted)) {
        results.set(
          counted,
          counted.some((number, i) => i % 2 === 0 && (numbers.has(number) || number > lastNumber)),
        );
        steps += counted.length;
      }
      if (counted === undefined || results.get(counted)) found.push(hostId);
      if (budget.isOver(steps)) yield;
    }
    return found;
  }

  /** Returns sorted ids that include those of {@link within}. If many hosts are in the range, these are all ids. */
  candidates(range: TimeRange): readonly string[] {
    const ids = this.within(range);
    return ids.length <= sortedShareMax * this.size ? ids.sort() : this.ids();
  }

  /** Returns the unsorted ids of the hosts from which a trim up to this time would remove something. */
  before(instantMs: number): string[] {
    return this.#idsWhere((place) => this.#oldestMs[place]! < instantMs);
  }

  #idsWhere(isMatch: (place: number) => boolean): string[] {
    const ids: string[] = [];
    for (let place = 0; place < this.#ids.length; place++) {
      const hostId = this.#ids[place];
      if (hostId !== undefined && isMatch(place)) ids.push(hostId);
    }
    return ids;
  }

  /** Active series that hosts have beyond their limit. O(hosts), at about a nanosecond for each that is below the limits. */
  seriesOver(limits: SeriesLimits): number {
    let over = 0;
    const limitMin = Math.min(limits.maxSeriesPerHost, limits.maxSeriesPerSource);
    for (let place = 0; place < this.#ids.length; place++) {
      if (this.#seriesCounts[place]! <= limitMin || this.#ids[place] === undefined) continue;
      const counts = { size: this.#seriesCounts[place]!, withInstance: this.#withInstance[place]! };
      over += new SeriesRoom(counts, limits, this.#ended.get(place)).excess;
    }
    return over;
  }
}

function grown<T extends Float64Array | Uint32Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
