import type { Chunk } from "../chunk/chunk.ts";
import { blockMs } from "../fragment/block.ts";
import { seriesKey } from "../sample/sample.ts";
import type { TimeRange } from "../sample/time-range.ts";
import type { HostReader, HostUsage, SeriesLister, SeriesUsage, UsageSelector } from "../store.ts";

/** The times that the figures of a {@link SeriesUsage} refer to. */
export interface UsagePeriods {
  /** All timestamps that a store can hold. */
  readonly all: TimeRange;
  /** From 24 hours ago on. */
  readonly today: TimeRange;
  /** The 24 hours before that. */
  readonly yesterday: TimeRange;
  /** The last 15 minutes. */
  readonly recent: TimeRange;
}

/** A {@link SeriesUsage} that is being counted. */
export type UsageRow = { -readonly [Key in keyof SeriesUsage]: SeriesUsage[Key] };

const dayMs = 86_400_000;
const recentMs = 900_000;
/** A few timestamps that are close together, such as one scrape each of two exporters, say little about a rate. */
const coveredMsMin = 60_000;
const timeMsMax = 8.64e15;
/** The estimated size of a sample in a fragment, without its name and labels. */
const sampleBytes = 16;

export function usagePeriods(atMs: number): UsagePeriods {
  return {
    all: { startMs: -timeMsMax, endMs: timeMsMax },
    today: { startMs: atMs - dayMs, endMs: timeMsMax },
    yesterday: { startMs: atMs - 2 * dayMs, endMs: atMs - dayMs - 1 },
    recent: { startMs: atMs - recentMs, endMs: atMs },
  };
}

export function emptyUsage(series: SeriesUsage["series"]): UsageRow {
  return { series, bytes: 0, recentSamples: 0, hasToday: false, hasYesterday: false };
}

/** Adds stored samples to the size and the time range of a series. */
export function addStored(row: UsageRow, bytes: number, firstMs: number, lastMs: number): void {
  row.bytes += bytes;
  row.firstMs = Math.min(row.firstMs ?? firstMs, firstMs);
  row.lastMs = Math.max(row.lastMs ?? lastMs, lastMs);
}

/** Like {@link addStored}, for compressed samples. A single timestamp counts as the only one of its block. */
export function addPacked(row: UsageRow, bytes: number, firstMs: number, lastMs: number): void {
  addStored(row, bytes, firstMs, lastMs);
  row.packedBytes = (row.packedBytes ?? 0) + bytes;
  row.packedMs = (row.packedMs ?? 0) + (lastMs - firstMs || blockMs);
}

export function isWithin(timestampMs: number, { startMs, endMs }: TimeRange): boolean {
  return timestampMs >= startMs && timestampMs <= endMs;
}

/** Collects the recent timestamps of one host, for {@link HostUsage.recentMs}. */
export class RecentTimestamps {
  readonly #range: TimeRange;
  readonly #all = new Set<number>();
  #firstMs = Number.POSITIVE_INFINITY;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(range: TimeRange) {
    this.#range = range;
  }

  /** @returns how many of the timestamps are recent */
  add(timestampsMs: Iterable<number>): number {
    let count = 0;
    for (const timestampMs of timestampsMs) {
      if (!isWithin(timestampMs, this.#range)) continue;
      this.#all.add(timestampMs);
      this.#firstMs = Math.min(this.#firstMs, timestampMs);
      this.#lastMs = Math.max(this.#lastMs, timestampMs);
      count++;
    }
    return count;
  }

  /** The time from the first to the last, plus one mean interval. */
  get coveredMs(): number {
    const { size } = this.#all;
    if (size < 2) return size * recentMs;
    return Math.max(coveredMsMin, ((this.#lastMs - this.#firstMs) * size) / (size - 1));
  }
}

/**
 * Adds a chunk to the usage figures, from its header alone.
 *
 * @param rows - by column; undefined for series that are not wanted
 */
export function addChunkUsage(
  chunk: Chunk,
  rows: readonly (UsageRow | undefined)[],
  { today, yesterday, recent }: UsagePeriods,
  times: RecentTimestamps,
): void {
  const seriesBytes = chunk.seriesBytes.length / rows.length;
  for (const [index, row] of rows.entries()) {
    if (row === undefined) continue;
    const { bytes, timestampsMs } = chunk.outlineOf(index);
    const [firstMs, lastMs] = [timestampsMs[0]!, timestampsMs.at(-1)!];
    addPacked(row, bytes + seriesBytes, firstMs, lastMs);
    row.hasToday ||= lastMs >= today.startMs;
    row.hasYesterday ||= firstMs <= yesterday.endMs && lastMs >= yesterday.startMs;
    if (lastMs >= recent.startMs) row.recentSamples += times.add(timestampsMs);
  }
}

/** Implements `usage` for any store, by reading all selected samples. */
export async function* usageOfSamples(
  store: SeriesLister & HostReader,
  selector: UsageSelector,
): AsyncGenerator<HostUsage> {
  const { all, today, yesterday, recent } = usagePeriods(selector.atMs);
  const { signal } = selector;
  for await (const { hostId, series } of store.series(selector)) {
    const rows = new Map(series.map((one) => [seriesKey(one), emptyUsage(one)]));
    const times = new RecentTimestamps(recent);
    const missing: string[] = [];
    for await (const slice of store.read({ hostId, ...all, ...(signal && { signal }) })) {
      missing.push(...slice.missing);
      for (const { series: one, timestampsMs } of slice.columns) {
        const key = seriesKey(one);
        const row = rows.get(key);
        if (row === undefined) continue;
        addStored(
          row,
          timestampsMs.length * (sampleBytes + key.length),
          timestampsMs[0]!,
          timestampsMs.at(-1)!,
        );
        row.recentSamples += times.add(timestampsMs);
        row.hasToday ||= timestampsMs.some((ms) => isWithin(ms, today));
        row.hasYesterday ||= timestampsMs.some((ms) => isWithin(ms, yesterday));
      }
    }
    yield { hostId, series: [...rows.values()], recentMs: times.coveredMs, missing };
  }
}
