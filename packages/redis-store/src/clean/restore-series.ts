import {
  blockMs,
  type ColumnSlice,
  type Fragment,
  fragmentFromSamples,
  type Series,
  StoreError,
  seriesKey,
  type WriteFate,
} from "@mon/store";
import type { LatestSample } from "@mon/store/internal";
import { lastSampleOf } from "@mon/store/internal";
import { HostBuckets } from "../keys/host-buckets.ts";
import type { KeySpace } from "../keys/key-space.ts";
import { listBuckets } from "../read/fragment-reader.ts";
import { HostLink } from "../read/host-link.ts";
import { readHost } from "../read/host-reader.ts";
import type { KnownSeriesLists } from "../series-lists/known-series-lists.ts";
import type { Servers } from "../servers/servers.ts";
import { DutyCycle } from "../upkeep/duty-cycle.ts";
import type { WriterHosts } from "../write/writer-hosts.ts";

export interface RestoreSeriesDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  readonly seriesLists: KnownSeriesLists;
  readonly writerHosts: Pick<WriterHosts, "drop">;
  /** Writes fragments without enforcing the host's series limit. */
  readonly write: (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;
  /** Returns the cutoff of a host's last trim. A block that has not ended still has samples of the series that the trim removed. */
  readonly trimmedBefore?: (hostId: string) => number;
}

/** The largest absolute timestamp that a `Date` can hold, in milliseconds. */
const timeMsMax = 8.64e15;

/** Returns a throttle that limits background work to a fifth of the time. */
export function createCleaningDutyCycle(): DutyCycle {
  return new DutyCycle({ restsPerWork: 4, restMsMax: 2_000 });
}

/**
 * Rebuilds the lost series of a host from its data. It writes the newest sample of each series again, and the writer then
 * recreates all related keys. Each step handles one block, newest first, so the series in current use are restored first.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function* restoreSeries(deps: RestoreSeriesDeps, hostId: string): AsyncGenerator<void> {
  const buckets = new HostBuckets(hostId, 1);
  const starts = await listBuckets(new HostLink(deps, hostId), -timeMsMax, timeMsMax);
  const known = new Set<string>();
  const wants = (series: Series): boolean => !known.has(seriesKey(series));
  // The writer's cache still has the lost series, so it would not store them again.
  deps.writerHosts.drop(hostId);
  for (const blockStartMs of new Set(starts.map((start) => buckets.blockOf(start)).reverse())) {
    const slices = readHost(deps, {
      hostId,
      startMs: blockStartMs,
      endMs: blockStartMs + blockMs - 1,
      wants,
    });
    const newest = await newestSamples(slices);
    for (const key of newest.keys()) known.add(key);
    const fromMs = deps.trimmedBefore?.(hostId) ?? Number.NEGATIVE_INFINITY;
    const fragments = [...Map.groupBy(newest.values(), ({ timestampMs }) => timestampMs)]
      .filter(([timestampMs]) => timestampMs >= fromMs)
      .map(([timestampMs, samples]) => fragmentFromSamples(hostId, timestampMs, samples));
    for (const result of await deps.write(fragments))
      if (result.status === "retry") throw new StoreError("STORE_UNAVAILABLE", result.reason);
    yield;
  }
}

/**
 * Runs all remaining steps, with a pause after each.
 *
 * @throws the error of a step, or the signal's reason
 */
export async function finish(
  steps: AsyncGenerator<void>,
  dutyCycle: DutyCycle,
  signal: AbortSignal | undefined,
): Promise<void> {
  let isDone: boolean | undefined = false;
  while (!isDone) isDone = (await dutyCycle.step(() => steps.next(), signal)).done;
}

/** Returns the newest readable sample of each series, by series key. */
async function newestSamples(slices: AsyncIterable<ColumnSlice>): Promise<Map<string, LatestSample>> {
  const newest = new Map<string, LatestSample>();
  for await (const { columns } of slices)
    for (const column of columns) newest.set(seriesKey(column.series), lastSampleOf(column));
  return newest;
}
