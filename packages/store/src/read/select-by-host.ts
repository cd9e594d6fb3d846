import { freeBuffer } from "@mon/base/internal";
import { type Series, seriesKey } from "../sample/sample.ts";
import type {
  HostReader,
  HostRuns,
  HostSeries,
  MetricStore,
  SampleSelector,
  SeriesLister,
} from "../store.ts";
import type { SeriesColumn, SeriesRun } from "./columns.ts";
import { combinedResult, joinRuns } from "./join-runs.ts";
import { listSubset } from "./series-subset.ts";

/** V8 stores typed arrays up to this size inside its heap, so they have no separate memory to free. */
const heapBytesMax = 64;
/** Hosts that are read at the same time, so that the store is never idle. */
const hostsAtOnce = 8;
/** The memory for the keys that match one listed series with its columns. */
const keyBytesPerSeries = 1024;

/** Selects samples with the store's `select`, or else with `selectByHost`. @throws {StoreError} as that does */
export function selectSamples(
  store: Pick<MetricStore, "series" | "read" | "select" | "selectsFlags">,
  selector: SampleSelector,
): AsyncIterable<HostRuns> {
  if (selector.withFlags && !store.selectsFlags) return selectByHost(store, selector);
  return store.select?.(selector) ?? selectByHost(store, selector);
}

/**
 * Implements `Querier.select` for any store, by reading each host with matching series separately. It reads a few hosts
 * ahead, and holds only those in memory. With `openSeriesMax`, it holds only one slice.
 *
 * @throws {StoreError} STORE_MATCHER_INVALID; errors of the store pass through
 */
export async function* selectByHost(
  store: SeriesLister & HostReader,
  selector: SampleSelector,
): AsyncGenerator<HostRuns> {
  const hosts = listSubset(store.series(selector), selector.subset);
  if (selector.openSeriesMax !== undefined) {
    for await (const host of hosts)
      yield* selectByTime(host, selector.openSeriesMax, (some) => readSlices(store, some, selector));
    return;
  }
  const ahead: Promise<HostRuns>[] = [];
  try {
    for await (const host of hosts) {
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

/**
 * Yields a host as `SampleSelector.openSeriesMax` allows, by reading its series in groups of that size.
 *
 * @param read - yields the samples of some series in order of time
 */
export async function* selectByTime<Listed>(
  { hostId, series }: { readonly hostId: string; readonly series: readonly Listed[] },
  openSeriesMax: number,
  read: (some: { readonly hostId: string; readonly series: readonly Listed[] }) => AsyncIterable<HostRuns>,
): AsyncGenerator<HostRuns> {
  if (!(openSeriesMax >= 1))
    throw new RangeError(`expected openSeriesMax to be at least 1, got ${openSeriesMax}`);
  for (let start = 0; start < series.length; start += openSeriesMax) {
    for await (const result of read({ hostId, series: series.slice(start, start + openSeriesMax) }))
      yield { ...result, continues: true };
    yield { hostId, runs: [], missing: [] };
  }
}

/** Reads the listed series of a host with one call of `read`. Errors of the store pass through. */
async function readRuns(store: HostReader, host: HostSeries, selector: SampleSelector): Promise<HostRuns> {
  const keyBytes = host.series.length * keyBytesPerSeries;
  selector.memory?.hold(keyBytes);
  try {
    const parts = new Map<string, SeriesRun[]>(host.series.map((one) => [seriesKey(one), []]));
    const results: HostRuns[] = [];
    for await (const result of readSlices(store, host, selector)) {
      results.push(selector.withFlags ? result : { ...result, conflicts: 0 });
      for (const run of result.runs) parts.get(seriesKey(run.series))!.push(run);
    }
    return combinedResult(
      host.hostId,
      joinRuns([...parts.values()].filter(({ length }) => length > 0)),
      results,
    );
  } finally {
    selector.memory?.release(keyBytes);
  }
}

/** Yields one result for each slice of a `read`. */
async function* readSlices(
  store: HostReader,
  { hostId, series }: HostSeries,
  { range, withFlags, ageMsMax, signal }: SampleSelector,
): AsyncGenerator<HostRuns> {
  const listed = new Map(series.map((one) => [seriesKey(one), one]));
  const names = new Set(series.map(({ name }) => name));
  // The name rejects most other series of a large host without building their keys.
  const wants = (one: Series): boolean => names.has(one.name) && listed.has(seriesKey(one));
  const request = { hostId, ...range, wants, ...(ageMsMax && { ageMsMax }), ...(signal && { signal }) };
  for await (const { columns, missing, conflicts, ageMs } of store.read(request)) {
    const runs: SeriesRun[] = [];
    for (const { series: stored, timestampsMs, values, flags } of columns) {
      const known = listed.get(seriesKey(stored));
      if (known === undefined) continue;
      // One object for a series in all slices saves the caller from building its key again.
      const run = { series: known.kind === stored.kind ? known : stored, timestampsMs, values };
      runs.push(withFlags ? { ...run, flags } : run);
    }
    yield { hostId, runs, missing, conflicts, ageMs, release: () => freeColumns(columns) };
  }
}

/** Frees the columns of a slice, which belong to the caller of `read`. */
function freeColumns(columns: readonly SeriesColumn[]): void {
  for (const { timestampsMs, values, flags } of columns)
    for (const array of [timestampsMs, values, flags])
      if (array.byteLength > heapBytesMax) freeBuffer(array.buffer);
}
