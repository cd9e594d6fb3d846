import type { Series } from "../sample/sample.ts";
import type { TimeRange } from "../sample/time-range.ts";
import { MetricTally } from "./metric-tally.ts";
import { OrderedIds } from "./ordered-ids.ts";
import { hasInstance, type SeriesCounts, type SeriesLimits, SeriesRoom } from "./series-limits.ts";
import { SharedLists } from "./shared-lists.ts";

/** What a catalogue keeps in memory of a host that it has evicted. */
export interface HostOutline {
  readonly hostId: string;
  /** As `HostState` has them. */
  readonly lastSeenMs: number;
  readonly firstSeenMs: number;
  /** Up to here a trim removes nothing of it: the oldest of its last values, or when it was described if it has none. */
  readonly oldestMs: number;
  readonly series: number;
}

/** What is counted of a host without series. */
const nothing = new Int32Array(0);

/** Hosts that there is room for before the lists grow. */
const capacityMin = 64;

/**
 * Hosts whose states are in a store and not in memory. Each takes some hundred bytes, however many series it has: an id, and a
 * place in lists of numbers.
 */
export class EvictedHosts {
  /** The series of all of them. */
  readonly metrics: MetricTally = new MetricTally();
  readonly #places = new Map<string, number>();
  readonly #ordered = new OrderedIds((hostId) => this.#places.has(hostId));
  /** By place; undefined where a host was taken out. */
  readonly #ids: (string | undefined)[] = [];
  readonly #free: number[] = [];
  /** By place: numbers that {@link metrics} counts a host's series with, each followed by how many. Hosts that are alike share it. */
  readonly #counted: Int32Array[] = [];
  readonly #lists = new SharedLists();
  /** By place: how many series have a label `instance`, where some have; see {@link SeriesLimits}. */
  readonly #withInstance = new Map<number, number>();
  /** By place: how many series had ended when the host was last seen, where some had. */
  readonly #ended = new Map<number, SeriesCounts>();
  #lastSeenMs = new Float64Array(capacityMin);
  #firstSeenMs = new Float64Array(capacityMin);
  #oldestMs = new Float64Array(capacityMin);
  #seriesCounts = new Uint32Array(capacityMin);
  #series = 0;

  get size(): number {
    return this.#places.size;
  }

  /** Series of all of them, counted for each host that has them. */
  get series(): number {
    return this.#series;
  }

  /** Ids in order; never changed, but replaced when hosts come or go. O(hosts) then, else O(1). */
  ids(): readonly string[] {
    return this.#ordered.all();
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
   * Adds a host that is not there, and its series.
   *
   * @param ended - how many of the series have ended; by default none
   */
  add(outline: HostOutline, series: Iterable<Series>, ended?: SeriesCounts): void {
    const place = this.#free.pop() ?? this.#ids.length;
    if (ended !== undefined && ended.size > 0)
      this.#ended.set(place, { size: ended.size, withInstance: ended.withInstance });
    this.#counted[place] = this.#count(place, series);
    this.#put(place, outline);
  }

  #count(place: number, series: Iterable<Series>): Int32Array {
    const counts = new Map<number, number>();
    for (const one of series) {
      if (hasInstance(one)) this.#withInstance.set(place, (this.#withInstance.get(place) ?? 0) + 1);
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
  }

  /** Sets when a host was described: a host without series is kept until a trim is past that time. */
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

  /** Moves a host's last instant forward. */
  see(hostId: string, lastSeenMs: number): void {
    const place = this.#places.get(hostId)!;
    this.#lastSeenMs[place] = Math.max(this.#lastSeenMs[place]!, lastSeenMs);
  }

  /** Takes out a host that is there, and the series that it was added with. */
  delete(hostId: string): void {
    const place = this.#places.get(hostId)!;
    const counted = this.#counted[place] ?? nothing;
    for (let i = 0; i < counted.length; i += 2) this.metrics.subtract(counted[i]!, counted[i + 1]!);
    this.#counted[place] = nothing;
    this.#withInstance.delete(place);
    this.#ended.delete(place);
    this.#places.delete(hostId);
    this.#ordered.drop();
    this.#ids[place] = undefined;
    this.#free.push(place);
    this.#series -= this.#seriesCounts[place]!;
  }

  /** Whether a host is among them that may have samples in a range, if one is given. */
  isWithin(hostId: string, range: TimeRange | undefined): boolean {
    const place = this.#places.get(hostId);
    return place !== undefined && (range === undefined || this.#overlaps(place, range));
  }

  #overlaps(place: number, { startMs, endMs }: TimeRange): boolean {
    return this.#lastSeenMs[place]! >= startMs && this.#firstSeenMs[place]! <= endMs;
  }

  /** Ids of those that may have samples in a range, in no order. O(hosts), some nanoseconds each. */
  within(range: TimeRange): string[] {
    return this.#idsWhere((place) => this.#overlaps(place, range));
  }

  /** Ids of those of which a trim removes something, in no order. */
  before(instantMs: number): string[] {
    return this.#idsWhere((place) => this.#oldestMs[place]! < instantMs);
  }

  #idsWhere(isMeant: (place: number) => boolean): string[] {
    const ids: string[] = [];
    for (let place = 0; place < this.#ids.length; place++) {
      const hostId = this.#ids[place];
      if (hostId !== undefined && isMeant(place)) ids.push(hostId);
    }
    return ids;
  }

  /** Active series that hosts have beyond their limit. */
  seriesOver(limits: SeriesLimits): number {
    let over = 0;
    for (const place of this.#places.values()) {
      const counts = { size: this.#seriesCounts[place]!, withInstance: this.#withInstance.get(place) ?? 0 };
      over += new SeriesRoom(counts, limits, this.#ended.get(place)).excess;
    }
    return over;
  }
}

function grown<T extends Float64Array | Uint32Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
