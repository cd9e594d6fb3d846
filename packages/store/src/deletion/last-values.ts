/** A deletion may remove the last value of a series. The store then looks for the newest sample that is left. */
import type { HostState } from "../catalogue/host-state.ts";
import { blockMs } from "../fragment/block.ts";
import type { SeriesColumn } from "../read/columns.ts";
import { type Series, seriesKey } from "../sample/sample.ts";
import { allTime, type TimeRange } from "../sample/time-range.ts";
import type { HostReader, LatestSample } from "../store.ts";
import type { DeletionFilter } from "./deletion-filter.ts";

/** How far before a deleted range each read looks. Most series have a sample shortly before it. */
const lookBacksMs = [blockMs, 24 * blockMs, Number.POSITIVE_INFINITY];

/** Lists the series of a host whose last value a deletion covers, or that have none. */
export function seriesWithDeletedLastValue(host: HostState, filter: DeletionFilter): Series[] {
  const matching = [...host.series].filter((series) => filter.matches(host.hostId, series));
  if (matching.length === 0 || (filter.covers(allTime.startMs) && filter.covers(allTime.endMs)))
    return matching;
  const kept = host.latest().samples.filter(({ timestampMs }) => !filter.covers(timestampMs));
  const keys = new Set(kept.map(seriesKey));
  return matching.filter((series) => !keys.has(seriesKey(series)));
}

/** Reads the newest sample of each of some series. Series without samples are left out. */
export async function readLastValues(
  store: HostReader,
  hostId: string,
  series: readonly Series[],
  deleted: TimeRange,
): Promise<LatestSample[]> {
  const found = new Map<string, LatestSample>();
  let { endMs } = allTime;
  for (const lookBackMs of lookBacksMs) {
    const wanted = new Set(series.map(seriesKey).filter((key) => !found.has(key)));
    const startMs = Math.max(allTime.startMs, Math.floor(deleted.startMs) - lookBackMs);
    if (wanted.size === 0 || !(startMs <= endMs)) continue;
    const wants = (one: Series): boolean => wanted.has(seriesKey(one));
    for await (const { columns } of store.read({ hostId, startMs, endMs, wants }))
      for (const column of columns) found.set(seriesKey(column.series), lastSampleOf(column));
    endMs = startMs - 1;
  }
  return [...found.values()];
}

/** Returns the last sample of a column that is not empty. */
export function lastSampleOf({ series, timestampsMs, values, flags }: SeriesColumn): LatestSample {
  const index = timestampsMs.length - 1;
  const value = values[index]!;
  const [low, high] = new Uint32Array(values.buffer, values.byteOffset + 8 * index, 2);
  const nan = Number.isNaN(value) ? { nan: { high: high!, low: low! } } : {};
  return { ...series, value, ...nan, flags: flags[index]!, timestampMs: timestampsMs[index]! };
}
