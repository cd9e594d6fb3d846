import { seriesKey } from "../sample/sample.ts";
import type { HostRuns, HostSeries, MetricStore, SampleSelector } from "../store.ts";
import type { SeriesRun } from "./columns.ts";
import { joinRuns } from "./join-runs.ts";

/** Hosts that are read at the same time, so that the store is never idle. */
const hostsAtOnce = 8;

/** Selects samples with the store's `select`, or else with {@link selectByHost}. @throws {StoreError} as that does */
export function selectSamples(
  store: Pick<MetricStore, "series" | "read" | "select">,
  selector: SampleSelector,
): AsyncIterable<HostRuns> {
  return store.select?.(selector) ?? selectByHost(store, selector);
}

/**
 * Implements `MetricStore.select` for any store, by reading each host with matching series separately. It reads a few hosts
 * ahead, and holds only those in memory.
 *
 * @throws {StoreError} STORE_MATCHER_INVALID; errors of the store pass through
 */
export async function* selectByHost(
  store: Pick<MetricStore, "series" | "read">,
  selector: SampleSelector,
): AsyncGenerator<HostRuns> {
  const ahead: Promise<HostRuns>[] = [];
  try {
    for await (const host of store.series(selector)) {
      const read = readRuns(store, host, selector);
      // The promise is awaited later. This prevents an unhandled rejection until then.
      read.catch(() => {});
      ahead.push(read);
      if (ahead.length >= hostsAtOnce) yield await ahead.shift()!;
    }
    while (ahead.length > 0) yield await ahead.shift()!;
  } finally {
    await Promise.allSettled(ahead);
  }
}

/** Reads the listed series of a host with one call of `read`. Errors of the store pass through. */
export async function readRuns(
  store: Pick<MetricStore, "read">,
  { hostId, series }: HostSeries,
  { range, signal }: SampleSelector,
): Promise<HostRuns> {
  const parts = new Map<string, SeriesRun[]>(series.map((one) => [seriesKey(one), []]));
  const wants = (one: HostSeries["series"][number]): boolean => parts.has(seriesKey(one));
  const missing: string[] = [];
  for await (const slice of store.read({ hostId, ...range, wants, ...(signal && { signal }) })) {
    for (const reason of slice.missing) missing.push(reason);
    for (const column of slice.columns) parts.get(seriesKey(column.series))?.push(column);
  }
  return { hostId, runs: joinRuns([...parts.values()].filter(({ length }) => length > 0)), missing };
}
