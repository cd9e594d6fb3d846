import {
  type Deletion,
  type Fragment,
  fragmentFromSamples,
  type Series,
  StoreError,
  seriesKey,
  type WriteFate,
} from "@mon/store";
import type { HostReader, LatestSample, PartitionLister, SeriesLister } from "@mon/store/internal";
import {
  Catalogue,
  type DeletionFilter,
  readLastValues,
  seriesWithDeletedLastValue,
} from "@mon/store/internal";
import { seriesEntry } from "../keys/series-entry.ts";
import { type LatestFragment, samplesOf } from "../read/host-record.ts";
import { readStoredHosts, takeHost } from "../read/stored-hosts.ts";
import { commandsOf } from "../servers/server-commands.ts";
import { instantBytes, latestEntry } from "../write/condense.ts";
import type { Registry } from "../write/registry.ts";
import { resolvePointers } from "../write/resolve-pointers.ts";
import type { WriterHosts } from "../write/writer-hosts.ts";
import { DataCutter, type DataCutterDeps } from "./data-cutter.ts";
import { deleteByHost } from "./delete-by-host.ts";
import { forgetScript } from "./scripts.ts";
import { TrimCutoff } from "./trim-cutoff.ts";

export interface DeleteDeps extends HostUpdateDeps {
  readonly store: SeriesLister & HostReader & PartitionLister;
}

export interface HostUpdateDeps extends DataCutterDeps {
  readonly store: HostReader;
  readonly registry: Registry;
  readonly writerHosts: WriterHosts;
  readonly now: () => number;
  /** Writes fragments without enforcing the series limits of their hosts. */
  readonly write: (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;
}

/**
 * Deletes samples from the packed layout, and frees their memory at once. The series of a host are removed after its samples, so a
 * delete that is repeated after an interruption finds the host again.
 *
 * @throws {StoreError} STORE_UNAVAILABLE; STORE_CORRUPT, after all else is deleted, when damaged data may have some of the samples
 */
export async function deleteSamples(deps: DeleteDeps, deletion: Deletion): Promise<void> {
  let damage: string | undefined;
  const cutoff = new TrimCutoff(commandsOf(deps.servers), deps.keys.trimmed());
  await deleteByHost(deps.store, cutoff, deletion, async (hostId, filter) => {
    const cutter = new DataCutter(deps, hostId, filter);
    await cutter.run();
    damage ??= cutter.damage;
    await updateHost(deps, hostId, filter);
  });
  if (damage !== undefined)
    throw new StoreError(
      "STORE_CORRUPT",
      `damaged data could not be rewritten, and stays until it expires: ${damage}`,
    );
}

/**
 * Gives the series whose last value was deleted their newest remaining sample, and removes those that have none.
 *
 * @param options.skipsUnchanged - keeps the host's version if no last value was deleted, which saves every broker a reload
 * @returns the number of series removed
 */
export async function updateHost(
  deps: HostUpdateDeps,
  hostId: string,
  filter: DeletionFilter,
  { skipsUnchanged = false }: { readonly skipsUnchanged?: boolean } = {},
): Promise<number> {
  const { servers, keys, store, seriesLists } = deps;
  await resolvePointers(deps, hostId);
  const stored = (await readStoredHosts(deps, [hostId]))[0]!;
  const host = takeHost(new Catalogue(), stored);
  const series = seriesWithDeletedLastValue(host, filter);
  if (skipsUnchanged && series.length === 0) return 0;
  const lastValues = await readLastValues(store, hostId, series, filter.range);
  const remaining = new Set(lastValues.map(seriesKey));
  const removed = series.filter((one) => !remaining.has(seriesKey(one)));

  const { gone, rest } = withoutSeries(stored.record.latestFragments, series);
  const made = [...rest, ...Map.groupBy(lastValues, ({ timestampMs }) => timestampMs).values()];
  await commandsOf(servers).send(hostId, [
    [
      "EVALSHA",
      forgetScript.sha,
      2,
      keys.host(hostId),
      keys.series(hostId),
      Math.floor(deps.now()) * 1_000,
      filter.removesHost(hostId, host.metadata) ? "1" : "",
      gone.length,
      ...gone.flatMap(({ field, timestampMs }) => [Buffer.from(field), instantBytes(timestampMs)]),
      made.length,
      ...made.flatMap((samples) => latestEntry(seriesLists, hostId, samples[0]!.timestampMs, samples)),
      ...removed.map((one) => Buffer.from(seriesEntry(one).id, "latin1")),
    ],
  ]);
  deps.writerHosts.drop(hostId);
  await deps.registry.registerHosts([hostId]);
  await restoreWritten(deps, hostId, removed, filter);
  return removed.length;
}

/** Returns the newest fragments that contain any of `series`, and the remaining samples of each. */
function withoutSeries(
  latestFragments: readonly LatestFragment[],
  series: readonly Series[],
): { readonly gone: LatestFragment[]; readonly rest: LatestSample[][] } {
  const keys = new Set(series.map(seriesKey));
  const gone: LatestFragment[] = [];
  const rest: LatestSample[][] = [];
  // A pointer refers to a fragment in its bucket instead of holding a copy. The delete has already replaced the pointers that it
  // found by copies, so any pointer here belongs to a later write, whose samples must be kept.
  for (const latest of latestFragments.filter(({ isPointer }) => !isPointer)) {
    const samples = samplesOf(latest) ?? [];
    const kept = samples.filter((sample) => !keys.has(seriesKey(sample)));
    if (kept.length === samples.length) continue;
    gone.push(latest);
    if (kept.length > 0) rest.push(kept.map((sample) => ({ ...sample, timestampMs: latest.timestampMs })));
  }
  return { gone, rest };
}

/** Rewrites any sample that arrived just before its series was removed, which adds the series to the host again. */
async function restoreWritten(
  { store, write }: HostUpdateDeps,
  hostId: string,
  removed: readonly Series[],
  { range }: DeletionFilter,
): Promise<void> {
  const samples = await readLastValues(store, hostId, removed, range);
  const fragments = Array.from(
    Map.groupBy(samples, ({ timestampMs }) => timestampMs),
    ([timestampMs, own]) => fragmentFromSamples(hostId, timestampMs, own),
  );
  for (const result of await write(fragments))
    if (result.status === "retry") throw new StoreError("STORE_UNAVAILABLE", result.reason);
}
