import { blockMs, decodeSamples, type HostSeries, type Series, seriesKey } from "@mon/store";
import type { HostUsage } from "@mon/store/internal";
import {
  addChunkUsage,
  addPacked,
  addStored,
  emptyUsage,
  isWithin,
  RecentTimestamps,
  type UsagePeriods,
  type UsageRow,
} from "@mon/store/internal";
import { HostBuckets } from "../keys/host-buckets.ts";
import { dayStart } from "../keys/key-space.ts";
import { blocksOf } from "../keys/segment-field.ts";
import { decodeTimeSet, type TimeSet } from "../segments/sections.ts";
import { fetchChunks } from "./chunk-reader.ts";
import { listFragments } from "./fragment-reader.ts";
import type { HostLink } from "./host-link.ts";
import { readIndex } from "./host-listing.ts";
import { type ChunkPlace, listDays, type SegmentPlace } from "./packed-list.ts";
import type { ReadCaches } from "./read-caches.ts";
import { addPages, chooseSlots, fetchExcerpts } from "./segment-reader.ts";
import { type FragmentRun, fetchSeriesLists, fetchUnpacked, runsOf } from "./unpacked-reader.ts";
import { SelectedSeries, type Slot } from "./wanted-series.ts";

/** A values-only fragment stores one double for each sample. */
const valueBytes = 8;
/** The maximum number of attempts to count a host whose segments are being replaced. */
const attemptsMax = 3;

/**
 * Counts the usage of one host from the names of its fragments and segments, and from their series lists. The size of a segment is divided
 * evenly among its series. For the recent samples it also reads the headers of the newest pages.
 *
 * @param today - the host's series that have samples today; the catalogue knows this more precisely than a day-long segment
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function readHostUsage(
  link: HostLink,
  host: HostSeries,
  context: { readonly caches: ReadCaches; readonly periods: UsagePeriods; readonly today: readonly Series[] },
): Promise<HostUsage> {
  const todayKeys = new Set(context.today.map(seriesKey));
  for (let attempt = 1; ; attempt++) {
    const counter = new HostCounter(link, new SelectedSeries(host, context.caches), context.periods);
    const isWhole = await counter.count();
    if (!isWhole && attempt < attemptsMax) continue;
    if (!isWhole) counter.missing.push(`the segments of ${host.hostId} were being merged`);
    const series = [...counter.rows.values()];
    for (const row of series) row.hasToday = todayKeys.has(seriesKey(row.series));
    return { hostId: host.hostId, series, recentMs: counter.times.coveredMs, missing: counter.missing };
  }
}

class HostCounter {
  readonly rows: ReadonlyMap<Slot, UsageRow>;
  readonly times: RecentTimestamps;
  readonly missing: string[] = [];
  readonly #link: HostLink;
  readonly #wanted: SelectedSeries;
  readonly #periods: UsagePeriods;

  constructor(link: HostLink, wanted: SelectedSeries, periods: UsagePeriods) {
    this.#link = link;
    this.#wanted = wanted;
    this.#periods = periods;
    this.rows = new Map(wanted.slots.map((slot) => [slot, emptyUsage(slot.series)]));
    this.times = new RecentTimestamps(periods.recent);
  }

  /** @returns false if a segment has been replaced meanwhile */
  async count(): Promise<boolean> {
    const link = this.#link;
    const { all } = this.#periods;
    const host = new HostBuckets(link.hostId, 1);
    const { buckets, unpacked } = await readIndex(link, host, all);
    const blocks = new Set(unpacked);
    const open = buckets.filter((startMs) => blocks.has(host.blockOf(startMs)));
    for (const run of runsOf(await listFragments(link, open, all))) await this.#addRun(run);
    const { chunks, segments } = await listDays(link, [
      ...new Set(buckets.map((ms) => dayStart(host.blockOf(ms)))),
    ]);
    return (
      (await this.#addChunks(chunks)) &&
      (await this.#addSegments(segments)) &&
      (await this.#addRecentPages(segments))
    );
  }

  async #addRun(run: FragmentRun): Promise<void> {
    const wanted = this.#wanted;
    const { seriesListId, places } = run;
    if (seriesListId === undefined) {
      // A whole fragment names no series list, so it has to be fetched and decoded to find its series.
      for (const { rows } of (await fetchUnpacked(this.#link, places, wanted, this.missing)).runs) {
        for (const { timestampMs, bytes } of rows) {
          const samples = decodeSamples(bytes);
          this.#addFragments(
            samples.flatMap((one) => wanted.slotOf(one) ?? []),
            [timestampMs],
            bytes.length / samples.length,
          );
        }
      }
      return;
    }
    let picks = wanted.picksOf(seriesListId);
    if (picks === undefined) {
      const [list] = await fetchSeriesLists(this.#link, [run]);
      if (!(list instanceof Uint8Array)) return;
      picks = wanted.learn(seriesListId, list);
    }
    this.#addFragments(
      picks.picks.map(({ slot }) => slot),
      places.map(({ timestampMs }) => timestampMs),
      valueBytes,
    );
  }

  #addFragments(slots: readonly Slot[], timestampsMs: readonly number[], sampleBytes: number): void {
    if (slots.length === 0) return;
    const recentSamples = this.times.add(timestampsMs);
    const sorted = Float64Array.from(timestampsMs).sort();
    const hasYesterday = timestampsMs.some((ms) => isWithin(ms, this.#periods.yesterday));
    for (const slot of slots) {
      const row = this.rows.get(slot)!;
      addStored(row, sampleBytes * sorted.length, sorted[0]!, sorted.at(-1)!);
      row.recentSamples += recentSamples;
      row.hasYesterday ||= hasYesterday;
    }
  }

  async #addChunks(places: readonly ChunkPlace[]): Promise<boolean> {
    for (const ofDay of Map.groupBy(places, ({ dayStartMs }) => dayStartMs).values()) {
      const found = await fetchChunks(this.#link, ofDay, {
        range: this.#periods.all,
        wants: () => false,
        onDamage: ({ blockStartMs }, { message }) =>
          this.missing.push(`a chunk of the block at ${blockStartMs}: ${message}`),
      });
      if (found === undefined) return false;
      for (const { chunk } of found) {
        const rows = chunk.series
          .map((one) => this.#wanted.slotOf(one))
          .map((slot) => slot && this.rows.get(slot));
        addChunkUsage(chunk, rows, this.#periods, this.times);
      }
    }
    return true;
  }

  async #addSegments(segments: readonly SegmentPlace[]): Promise<boolean> {
    const { startMs, endMs } = this.#periods.yesterday;
    const chosen = await chooseSlots(this.#link, segments, this.#wanted, this.missing);
    if (chosen === undefined) return false;
    // A segment that extends far into today would make today's new series look old, so it is used only if there is no other.
    const touching = segments.filter(({ firstMs, lastMs }) => firstMs <= endMs && lastMs >= startMs);
    const ended = touching.filter(({ lastMs }) => lastMs <= endMs + blockMs);
    const ofYesterday = ended.length > 0 ? ended : touching;
    for (const [i, segment] of segments.entries()) {
      const { slots, listed } = chosen[i]!;
      const hasYesterday = ofYesterday.includes(segment);
      for (const slot of slots) {
        const row = this.rows.get(slot)!;
        addPacked(row, segment.bytes / listed, segment.firstMs, segment.lastMs);
        row.hasYesterday ||= hasYesterday;
      }
    }
    return true;
  }

  async #addRecentPages(segments: readonly SegmentPlace[]): Promise<boolean> {
    const { startMs, endMs } = this.#periods.recent;
    const recent = segments.filter(({ firstMs, lastMs }) => firstMs <= endMs && lastMs >= startMs);
    const excerpts = await fetchExcerpts(this.#link, recent, this.#wanted, this.missing);
    if (excerpts === undefined) return false;
    for (const excerpt of excerpts)
      addPages(
        excerpt,
        blocksOf(excerpt.place).filter((blockStartMs) => blockStartMs + blockMs > startMs),
        this.missing,
      );
    const counts = new Map<TimeSet, number>();
    for (const [{ pages }, row] of this.rows) {
      for (const { times } of pages) {
        if (!counts.has(times)) {
          const timestampsMs = new Float64Array(times.count);
          decodeTimeSet(times, timestampsMs, 0);
          counts.set(times, this.times.add(timestampsMs));
        }
        row.recentSamples += counts.get(times)!;
      }
    }
    return true;
  }
}
