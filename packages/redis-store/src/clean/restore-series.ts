import {
  type Fragment,
  fragmentFromSamples,
  type Sample,
  type SeriesColumn,
  StoreError,
  seriesKey,
  type WriteFate,
} from "@mon/store";
import { ColumnBuilder } from "@mon/store/driver";
import { HostBuckets } from "../keys/host-buckets.ts";
import type { KeySpace } from "../keys/key-space.ts";
import { type BlockContents, foldColumns, packedColumnsOf, readBlock } from "../read/block-contents.ts";
import { listBuckets } from "../read/fragment-reader.ts";
import { HostLink } from "../read/host-link.ts";
import type { KnownSeriesLists } from "../series-lists/known-series-lists.ts";
import type { Servers } from "../servers/servers.ts";
import { DutyCycle } from "../upkeep/duty-cycle.ts";
import type { WriterHosts } from "../write/writer-hosts.ts";

/** What restoring series needs. */
export interface RestoreSeriesDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  readonly seriesLists: KnownSeriesLists;
  readonly writerHosts: Pick<WriterHosts, "drop">;
  /** Writes fragments, whatever the host's limit of series. */
  readonly write: (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;
}

/** The times that a `Date` can hold, in milliseconds to either side of the epoch. */
const timeMsMax = 8.64e15;

/** Background work takes a fifth of a server's time at most. */
export function createCleaningDutyCycle(): DutyCycle {
  return new DutyCycle({ restsPerWork: 4, restMsMax: 2_000 });
}

/**
 * Restores the series of a host that has lost them, from its data: the newest sample of each is written once more, and all that a
 * writer sets comes with it. One block at a step, the newest first, with which the series come that are in use.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function* restoreSeries(deps: RestoreSeriesDeps, hostId: string): AsyncGenerator<void> {
  const buckets = new HostBuckets(hostId, 1);
  const starts = await listBuckets(new HostLink(deps, hostId), -timeMsMax, timeMsMax);
  const known = new Set<string>();
  // Writers assume that what is lost is still there.
  deps.writerHosts.drop(hostId);
  for (const blockStartMs of new Set(starts.map((start) => buckets.blockOf(start)).reverse())) {
    const contents = await readBlock(deps, { hostId, blockStartMs });
    for (const fate of await deps.write(newestSamples(hostId, contents, known)))
      if (fate.status === "retry") throw new StoreError("STORE_UNAVAILABLE", fate.reason);
    yield;
  }
}

/** Goes through steps, resting after each. @throws what a step throws, or the signal's reason when it aborts */
export async function finish(
  steps: AsyncGenerator<void>,
  dutyCycle: DutyCycle,
  signal: AbortSignal | undefined,
): Promise<void> {
  let isDone: boolean | undefined = false;
  while (!isDone) isDone = (await dutyCycle.step(() => steps.next(), signal)).done;
}

/** @param known - series that newer blocks have; those of this one are added */
function newestSamples(hostId: string, contents: BlockContents, known: Set<string>): Fragment[] {
  const newest = new Map<number, Sample[]>();
  for (const { series, timestampsMs, values, flags } of seriesOf(contents)) {
    const key = seriesKey(series);
    if (known.has(key)) continue;
    known.add(key);
    const last = timestampsMs.length - 1;
    const samples = newest.get(timestampsMs[last]!) ?? [];
    newest.set(timestampsMs[last]!, samples);
    samples.push({ ...series, value: values[last]!, flags: flags[last]! });
  }
  return Array.from(newest, ([timestampMs, samples]) => fragmentFromSamples(hostId, timestampMs, samples));
}

/** All of a block that can be read, one column for each series. */
function seriesOf(contents: BlockContents): readonly SeriesColumn[] {
  const ofFragments = new ColumnBuilder(() => true);
  for (const { timestampMs, bytes } of contents.fragments) {
    try {
      ofFragments.add(timestampMs, bytes);
    } catch (error) {
      // Reads of its time say that it is damaged.
      if (!(error instanceof StoreError)) throw error;
    }
  }
  return foldColumns([...packedColumnsOf(contents, []), ...ofFragments.take()]);
}
