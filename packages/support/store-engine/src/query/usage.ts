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
import { type FoundSeries, Search } from "./search.ts";
import { mayBeDeleted, pinView } from "./select.ts";
import { SeriesReader } from "./series-reader.ts";

/** The journal stores each series list once, and then a double for each sample. */
const journalSampleBytes = 8;
/** The series that are counted between two turns of the event loop. */
const seriesPerTurn = 5_000;
/** A host costs as much as this many series. */
const seriesPerHost = 8;

/**
 * Implements `UsageReader.usage` from the indexes of the segments and the head. For the recent samples it also reads the headers of the
 * newest pages. It searches one segment at a time, so its memory depends on the number of series and not on the history.
 */
export async function* listUsage(deps: ReadDeps, selector: UsageSelector): AsyncGenerator<HostUsage> {
  const periods = usagePeriods(selector.atMs);
  const tally = new UsageTally(periods);
  const missing = new Set(deps.losses.map(describeLoss));
  {
    // Both are taken synchronously, so no chunk can be converted to a segment in between.
    await using snapshot = deps.database.snapshot();
    using view = pinView(deps, periods.all);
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
    for (const segment of view.segments) {
      const search = new Search({ ...selector, range: periods.all });
      await search.addSegments([segment]);
      await tally.add(search, selector.signal);
      for (const reason of search.missing) missing.add(reason);
    }
    const search = new Search({ ...selector, range: periods.all });
    await search.addHead(view.head);
    await tally.add(search, selector.signal);
  }
  if (missing.size > 0) yield { hostId: "", series: [], recentMs: 0, missing: [...missing] };
  yield* tally.hosts();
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
  readonly #shapes = new ShapeNumbers();
  readonly #targets = new PartNumbers();
  readonly #hosts = new Map<string, HostTally>();

  constructor(periods: UsagePeriods) {
    this.#periods = periods;
  }

  async add(search: Search, signal: AbortSignal | undefined): Promise<void> {
    const { recent } = this.#periods;
    const reader = new SeriesReader(recent, search.missing, signal);
    let counted = 0;
    const breathe = async (): Promise<void> => {
      counted = 0;
      await nextQueryTurn();
      signal?.throwIfAborted();
    };
    for (const host of search.hosts()) {
      const tally = this.#hostOf(host.hostId);
      const all = search.seriesOf(host);
      const series = all.some(mayBeDeleted) ? await this.#withoutDeleted(search, host, all, signal) : all;
      const heads = this.#countHeads(tally, host);
      const current = new Map<FoundSeries, UsageRow>();
      counted += seriesPerHost;
      for (const found of series) {
        const row = this.#rowOf(tally, found);
        this.#addIndexes(search, row, found, heads);
        if (found.extents.some((extent) => overlaps(extent, recent))) current.set(found, row);
        if (++counted >= seriesPerTurn) await breathe();
      }
      if (current.size === 0) continue;
      const counts = new Map<TimeSet, number>();
      for await (const { found, sets } of reader.timeSets({ host, series: () => [...current.keys()] })) {
        for (const set of sets) {
          if (!counts.has(set)) counts.set(set, tally.times.add(set.timestampsMs));
          current.get(found)!.recentSamples += counts.get(set)!;
        }
        if (++counted >= seriesPerTurn) await breathe();
      }
    }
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

  *hosts(): Generator<HostUsage> {
    for (const hostId of [...this.#hosts.keys()].sort()) {
      const { rows, times } = this.#hosts.get(hostId)!;
      if (rows.size > 0) yield { hostId, series: [...rows.values()], recentMs: times.coveredMs, missing: [] };
    }
  }

  /** Where tombstones cover a part of an hour, only the headers of the pages show whether a series has samples left. */
  async #withoutDeleted(
    search: Search,
    host: FoundHost,
    all: readonly FoundSeries[],
    signal?: AbortSignal,
  ): Promise<FoundSeries[]> {
    const series = all.filter((one) => !mayBeDeleted(one));
    const reader = new SeriesReader(this.#periods.all, search.missing, signal);
    for await (const { found, sets } of reader.timeSets({ host, series: () => all.filter(mayBeDeleted) }))
      if (sets.length > 0) series.push(found);
    return series;
  }

  #countHeads(tally: HostTally, { heads }: FoundHost): HeadCounts[] {
    const { all, today, yesterday, recent } = this.#periods;
    return heads
      .filter((head) => head instanceof SelectedHost)
      .map((head) => {
        const { counts, timestampsMs } = head.count([all, today, yesterday, recent]);
        tally.times.add(timestampsMs);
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
