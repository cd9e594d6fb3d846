import { nextQueryTurn } from "@mon/base/node";
import { blockMs, type TimeRange } from "@mon/store";
import type { HostUsage, UsageSelector } from "@mon/store/internal";
import {
  addChunkUsage,
  addPacked,
  addStored,
  emptyUsage,
  RecentTimestamps,
  type UsagePeriods,
  type UsageRow,
  usagePeriods,
} from "@mon/store/internal";
import { allChunks } from "../chunks/chunk-key.ts";
import type { ReadDeps } from "../chunks/slice-reader.ts";
import { type StoredChunk, scanChunks } from "../chunks/stored-chunk.ts";
import { describeLoss } from "../database/damage.ts";
import { SelectedHost } from "../head/selected-host.ts";
import type { TimeSet } from "../segments/page.ts";
import { PartNumbers, seriesOf, shapeOf, targetOf } from "../segments/series-parts.ts";
import { ShapeNumbers } from "../segments/shape-numbers.ts";
import { hoursIn } from "../segments/visibility.ts";
import type { FoundHost } from "./findings.ts";
import type { FoundExtent } from "./found-extents.ts";
import { PartFilter } from "./part-filter.ts";
import type { WantedHost } from "./read-batches.ts";
import { type FoundSeries, Search } from "./search.ts";
import { mayBeDeleted, pinView } from "./select.ts";
import { SeriesReader } from "./series-reader.ts";

/** The journal stores each series list once, and then a double for each sample. */
const journalSampleBytes = 8;
/** The series that are counted between two turns of the event loop. */
const seriesPerTurn = 2_000;
/** A host costs as much as this many series. */
const seriesPerHost = 8;
/** A search takes further segments until it has this many extents. */
const extentsPerSearch = 1_000_000;

/**
 * Implements `UsageReader.usage` from the indexes of the segments and the head. For the recent samples it also reads the headers of the
 * newest pages. The hosts of the last search are yielded as they are counted. A long history needs several searches, and only the
 * totals of the earlier ones are kept, so the memory depends on the number of series and not on the history.
 */
export async function* listUsage(deps: ReadDeps, selector: UsageSelector): AsyncGenerator<HostUsage> {
  const periods = usagePeriods(selector.atMs);
  const tally = new UsageTally(periods, selector.signal);
  const missing = new Set(deps.losses.map(describeLoss));
  // The view and the snapshot are taken synchronously, so no chunk can be converted to a segment in between.
  using view = pinView(deps, periods.all);
  {
    await using snapshot = deps.database.snapshot();
    const filter = new PartFilter(selector);
    for await (const chunks of scanChunks(
      deps.database,
      allChunks,
      (reason) => missing.add(reason),
      snapshot,
    )) {
      selector.signal?.throwIfAborted();
      for (const chunk of chunks) tally.addChunk(chunk, filter);
    }
  }
  const createSearch = (): Search => new Search({ ...selector, range: periods.all });
  const keep = async (search: Search): Promise<void> => {
    await tally.keep(search);
    for (const reason of search.missing) missing.add(reason);
  };
  let search = createSearch();
  let reported = 0;
  for (const segment of view.segments) {
    // A series does not count in a segment in which all its samples are deleted, whatever it has in others.
    if (segment.tombstones.length > 0 || segment.expiry !== undefined) {
      const own = createSearch();
      await own.addSegments([segment]);
      await keep(own);
      continue;
    }
    if (search.extentCount >= extentsPerSearch) {
      await keep(search);
      search = createSearch();
    }
    await search.addSegments([segment]);
  }
  await search.addHead(view.head);
  yield* takeMissing();
  for await (const hosts of tally.finish(search)) for (const host of hosts) yield host;
  // Damage in the headers of pages shows only when they are read.
  yield* takeMissing();

  function takeMissing(): HostUsage[] {
    for (const reason of search.missing) missing.add(reason);
    const reasons = [...missing].slice(reported);
    reported = missing.size;
    return reasons.length === 0 ? [] : [{ hostId: "", series: [], recentMs: 0, missing: reasons }];
  }
}

/** A host whose series of one search are counted, except for the recent samples in segments. */
interface CountedHost {
  readonly host: FoundHost;
  readonly rows: readonly UsageRow[];
  readonly times: RecentTimestamps;
}

/** The series whose recent pages are still to be counted. */
interface RecentSeries {
  readonly hosts: WantedHost[];
  readonly rows: Map<FoundSeries, { readonly row: UsageRow; readonly times: RecentTimestamps }>;
}

interface HostTally {
  /** The usage of each series, keyed by the numbers of its target and its shape. */
  readonly rows: Map<number, UsageRow>;
  readonly times: RecentTimestamps;
  /** The series list of the host's last chunk, which the next one mostly repeats, and its rows. */
  lastChunk?: { readonly list: Buffer; readonly rows: readonly (UsageRow | undefined)[] };
}

/** What one generation has of a host: its time range, and the samples of each series in each period. */
interface HeadCounts extends Record<keyof UsagePeriods, readonly number[]> {
  readonly firstMs: number;
  readonly lastMs: number;
}

class UsageTally {
  readonly #periods: UsagePeriods;
  readonly #signal: AbortSignal | undefined;
  readonly #shapes = new ShapeNumbers();
  readonly #targets = new PartNumbers();
  /** The totals of the chunks and of the earlier searches. */
  readonly #hosts = new Map<string, HostTally>();
  #work = 0;

  constructor(periods: UsagePeriods, signal: AbortSignal | undefined) {
    this.#periods = periods;
    this.#signal = signal;
  }

  /** Adds the series of a search to the totals. */
  async keep(search: Search): Promise<void> {
    for await (const _ of this.#count(search, (hostId) => this.#hostOf(hostId)));
  }

  /** Adds the series of the last search, and yields all hosts in order of id, several at a time. */
  async *finish(search: Search): AsyncGenerator<readonly HostUsage[]> {
    const keptIds = [...this.#hosts.keys()].sort();
    let next = 0;
    for await (const counted of this.#count(search, (hostId) => this.#hosts.get(hostId))) {
      const hosts: HostUsage[] = [];
      for (const { host, rows, times } of counted) {
        const { hostId } = host;
        while (next < keptIds.length && keptIds[next]! <= hostId) hosts.push(this.#take(keptIds[next++]!));
        if (hosts.at(-1)?.hostId !== hostId)
          hosts.push({ hostId, series: rows, recentMs: times.coveredMs, missing: [] });
      }
      yield hosts.filter(hasSeries);
    }
    yield keptIds
      .slice(next)
      .map((hostId) => this.#take(hostId))
      .filter(hasSeries);
  }

  #take(hostId: string): HostUsage {
    const { rows, times } = this.#hosts.get(hostId)!;
    this.#hosts.delete(hostId);
    return { hostId, series: [...rows.values()], recentMs: times.coveredMs, missing: [] };
  }

  /** Counts the hosts of a search in groups, whose recent pages are loaded together. @param tallyOf - returns the totals to add to */
  async *#count(
    search: Search,
    tallyOf: (hostId: string) => HostTally | undefined,
  ): AsyncGenerator<readonly CountedHost[]> {
    const { recent } = this.#periods;
    const reader = new SeriesReader(recent, search.missing, this.#signal);
    let group: CountedHost[] = [];
    let pending: RecentSeries = { hosts: [], rows: new Map() };
    let size = 0;
    for (const host of search.hosts()) {
      const tally = tallyOf(host.hostId);
      const times = tally?.times ?? new RecentTimestamps(recent);
      const all = search.seriesOf(host);
      const series = all.some(mayBeDeleted) ? await this.#withoutDeleted(search, host, all) : all;
      const heads = this.#countHeads(times, host);
      const rows: UsageRow[] = [];
      const current: FoundSeries[] = [];
      this.#work += seriesPerHost;
      for (const found of series) {
        const row = tally
          ? this.#rowOf(tally, found)
          : emptyUsage(seriesOf(found.shape, found.target, found.kind));
        rows.push(row);
        this.#addIndexes(search, row, found, heads);
        if (found.extents.some((extent) => overlaps(extent, recent))) {
          current.push(found);
          pending.rows.set(found, { row, times });
        }
        if (++this.#work >= seriesPerTurn) await this.#breathe();
      }
      if (current.length > 0) pending.hosts.push({ host, series: () => current });
      group.push({ host, rows, times });
      size += seriesPerHost + host.extentCount + series.length;
      if (size < seriesPerTurn) continue;
      await this.#countRecent(reader, pending);
      yield group;
      [group, pending, size] = [[], { hosts: [], rows: new Map() }, 0];
    }
    await this.#countRecent(reader, pending);
    yield group;
  }

  async #countRecent(reader: SeriesReader, { hosts, rows }: RecentSeries): Promise<void> {
    const counts = new Map<TimeSet, number>();
    for await (const batch of reader.timeSets(hosts)) {
      for (const { found, sets } of batch) {
        const { row, times } = rows.get(found)!;
        for (const set of sets) {
          if (!counts.has(set)) counts.set(set, times.add(set.timestampsMs));
          row.recentSamples += counts.get(set)!;
        }
        if (++this.#work >= seriesPerTurn) await this.#breathe();
      }
    }
  }

  async #breathe(): Promise<void> {
    this.#work = 0;
    await nextQueryTurn();
    this.#signal?.throwIfAborted();
  }

  /** Counts a chunk that has yet to be converted to a segment. */
  addChunk({ partition: { hostId }, chunk }: StoredChunk, filter: PartFilter): void {
    if (!filter.wantsHost(hostId)) return;
    const tally = this.#hostOf(hostId);
    if (tally.lastChunk?.list.equals(chunk.seriesBytes) !== true) {
      const rows = chunk.series.map((series) => {
        const parts = { shape: shapeOf(series), target: targetOf(hostId, series.labels), kind: series.kind };
        return filter.wantsShape(parts.shape) && filter.wantsTarget(parts.target)
          ? this.#rowOf(tally, parts)
          : undefined;
      });
      tally.lastChunk = { list: Buffer.from(chunk.seriesBytes), rows };
    }
    addChunkUsage(chunk, tally.lastChunk.rows, this.#periods, tally.times);
  }

  /** Where tombstones cover a part of an hour, only the headers of the pages show whether a series has samples left. */
  async #withoutDeleted(
    search: Search,
    host: FoundHost,
    all: readonly FoundSeries[],
  ): Promise<FoundSeries[]> {
    const series = all.filter((one) => !mayBeDeleted(one));
    const reader = new SeriesReader(this.#periods.all, search.missing, this.#signal);
    for await (const batch of reader.timeSets([{ host, series: () => all.filter(mayBeDeleted) }]))
      for (const { found, sets } of batch) if (sets.length > 0) series.push(found);
    return series;
  }

  #countHeads(times: RecentTimestamps, { heads }: FoundHost): HeadCounts[] {
    const { all, today, yesterday, recent } = this.#periods;
    return heads
      .filter((head) => head instanceof SelectedHost)
      .map((head) => {
        const { counts, timestampsMs } = head.count([all, today, yesterday, recent]);
        times.add(timestampsMs);
        return {
          firstMs: timestampsMs.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY),
          lastMs: timestampsMs.reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY),
          all: counts[0]!,
          today: counts[1]!,
          yesterday: counts[2]!,
          recent: counts[3]!,
        };
      });
  }

  #addIndexes(search: Search, row: UsageRow, found: FoundSeries, heads: readonly HeadCounts[]): void {
    const { today, yesterday } = this.#periods;
    for (const extent of found.extents) {
      const { startMs, endMs } = rangeOf(extent);
      addPacked(row, search.storedBytesOf(extent), startMs, endMs);
      row.hasToday ||= overlaps(extent, today);
      row.hasYesterday ||= overlaps(extent, yesterday);
    }
    for (let i = 0; i < found.heads.length; i += 2) {
      const head = heads[found.heads[i]!]!;
      const index = found.heads[i + 1]!;
      addStored(row, journalSampleBytes * head.all[index]!, head.firstMs, head.lastMs);
      row.recentSamples += head.recent[index]!;
      row.hasToday ||= head.today[index]! > 0;
      row.hasYesterday ||= head.yesterday[index]! > 0;
    }
  }

  #hostOf(hostId: string): HostTally {
    const tally = this.#hosts.get(hostId) ?? {
      rows: new Map(),
      times: new RecentTimestamps(this.#periods.recent),
    };
    this.#hosts.set(hostId, tally);
    return tally;
  }

  #rowOf(
    { rows }: HostTally,
    { shape, target, kind }: Pick<FoundSeries, "shape" | "target" | "kind">,
  ): UsageRow {
    const key = this.#targets.numberOf(target) * 2 ** 26 + this.#shapes.numberOf(shape);
    const row = rows.get(key) ?? emptyUsage(seriesOf(shape, target, kind));
    rows.set(key, row);
    return row;
  }
}

function hasSeries({ series }: HostUsage): boolean {
  return series.length > 0;
}

/** Returns the time from the first to the last sample of an extent, to within an hour. */
function rangeOf({ place: { host }, hours }: FoundExtent): TimeRange {
  const firstHour = 31 - Math.clz32(hours & -hours);
  const endHour = 32 - Math.clz32(hours);
  return {
    startMs: Math.max(host.minMs, host.firstBlockMs + firstHour * blockMs),
    endMs: Math.min(host.maxMs, host.firstBlockMs + endHour * blockMs),
  };
}

/** Whether an extent may have samples of a range, to within an hour. */
function overlaps({ place, hours }: FoundExtent, range: TimeRange): boolean {
  return (hours & place.hours & hoursIn(place.host, range)) !== 0;
}
