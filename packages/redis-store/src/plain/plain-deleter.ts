import { type Deletion, type Series, seriesKey } from "@mon/store";
import type { HostReader, LatestSample, PartitionLister, SeriesLister } from "@mon/store/internal";
import { type DeletionFilter, readLastValues } from "@mon/store/internal";
import { type Command, pairsOf } from "../servers/server-commands.ts";
import type { PlainContext } from "./context.ts";
import { deleteByHost } from "./delete-by-host.ts";
import { expiryOf } from "./expiry.ts";
import { lastValueCommands, lastValueEntry, lastValueFrom } from "./last-values.ts";
import { readHostEntry, readLatest } from "./plain-hosts.ts";
import { readIndex } from "./plain-reader.ts";
import { type SampleJson, sampleFromJson } from "./sample-json.ts";
import { deleteHostScript, replaceFieldScript } from "./scripts.ts";
import { TrimCutoff } from "./trim-cutoff.ts";

/** The data keys that are read in one round trip. */
const keysPerPage = 64;

/**
 * Deletes samples from the plain layout, by rewriting each report that has any. The series of a host are removed after its samples,
 * so a delete that is repeated after an interruption finds the host again.
 *
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function deletePlainSamples(
  context: PlainContext,
  store: SeriesLister & HostReader & PartitionLister,
  deletion: Deletion,
): Promise<void> {
  const cutoff = new TrimCutoff(context.servers, context.keys.shared.trimmed());
  await deleteByHost(store, cutoff, deletion, async (hostId, filter) => {
    await cutReports(context, hostId, filter);
    await updateLastValues(context, store, hostId, filter);
    await updateHost(context, hostId, filter);
  });
}

async function cutReports(context: PlainContext, hostId: string, filter: DeletionFilter): Promise<void> {
  const { servers, keys } = context;
  const { endMs } = filter.range;
  for (let { startMs } = filter.range, isLast = false; !isLast; ) {
    const timestamps = await readIndex(context, hostId, { startMs, endMs }, keysPerPage);
    if (timestamps.length === 0) return;
    const names = timestamps.map((timestampMs) => keys.metrics(hostId, timestampMs));
    const hashes = await servers.read(
      hostId,
      names.map((key) => ["HGETALL", key]),
    );
    const cuts = timestamps.map((timestampMs, i) => ({
      timestampMs,
      key: names[i]!,
      fields: pairsOf(hashes[i]).map(([name, json]) => ({
        name,
        json,
        rest: restOf(json, (series) => filter.matches(hostId, series)),
      })),
    }));
    await applyCuts(context, hostId, cuts);
    isLast = timestamps.length < keysPerPage;
    startMs = timestamps.at(-1)! + 1;
  }
}

/** A data key, and each of its fields before and after a delete. */
interface Cut {
  readonly timestampMs: number;
  readonly key: string;
  readonly fields: readonly Readonly<Record<"name" | "json" | "rest", string>>[];
}

const emptyReport = "[]";

/**
 * A data key and the index may be on different servers. A report is therefore emptied first, then leaves the index, and is removed
 * last. An interruption leaves neither a deleted sample that the cleaner would index again, nor an index entry without its key.
 */
async function applyCuts(
  { servers, keys }: PlainContext,
  hostId: string,
  all: readonly Cut[],
): Promise<void> {
  const cuts = all.filter(({ fields }) => fields.some(({ json, rest }) => rest !== json));
  const emptied = cuts.filter(({ fields }) => fields.every(({ rest }) => rest === emptyReport));
  const index = keys.index(hostId);
  const send = async (commands: readonly Command[]): Promise<readonly unknown[]> =>
    commands.length === 0 ? [] : await servers.send(hostId, commands);
  const fields = cuts.flatMap(({ key, fields }) => fields.map((field) => ({ key, ...field })));
  await send(
    fields
      .filter(({ json, rest }) => rest !== json)
      .map(({ key, name, json, rest }) => ["EVAL", replaceFieldScript, 1, key, name, json, rest]),
  );
  await send(emptied.map(({ key }) => ["ZREM", index, key]));
  await send(
    fields
      .filter(({ rest }) => rest === emptyReport)
      .map(({ key, name }) => ["EVAL", replaceFieldScript, 1, key, name, emptyReport, ""]),
  );
  // Another report with the same timestamp may have arrived meanwhile.
  const exists = await send(emptied.map(({ key }) => ["EXISTS", key]));
  await send(
    emptied
      .filter((_, i) => exists[i] === 1)
      .map(({ key, timestampMs }) => ["ZADD", index, timestampMs, key]),
  );
}

/** Returns a report's JSON without the deleted series. Malformed JSON is returned as it is. */
function restOf(json: string, isDeleted: (series: Series) => boolean): string {
  let samples: { readonly json: SampleJson; readonly series: Series }[];
  try {
    samples = JSON.parse(json).map((one: SampleJson) => ({ json: one, series: sampleFromJson(one) }));
  } catch {
    return json;
  }
  const kept = samples.filter(({ series }) => !isDeleted(series));
  if (kept.length === samples.length) return json;
  return JSON.stringify(kept.map((sample) => sample.json));
}

/** Gives the series whose last value was deleted their newest remaining sample, and removes those that have none. */
async function updateLastValues(
  { servers, keys, options }: PlainContext,
  store: HostReader,
  hostId: string,
  filter: DeletionFilter,
): Promise<void> {
  const key = keys.latest(hostId);
  const [reply] = await servers.read(hostId, [["HGETALL", key]]);
  const stale = pairsOf(reply).flatMap(([field, entry]) => {
    const sample = lastValueFrom(field, entry);
    return sample && filter.covers(sample.timestampMs) && filter.matches(hostId, sample)
      ? { field, entry, sample }
      : [];
  });
  if (stale.length === 0) return;
  const read = (some: typeof stale): Promise<LatestSample[]> =>
    readLastValues(
      store,
      hostId,
      some.map(({ sample }) => sample),
      filter.range,
    );
  const lastValues = new Map((await read(stale)).map((sample) => [seriesKey(sample), sample]));
  await servers.send(
    hostId,
    stale.map(({ field, entry, sample }) => {
      const last = lastValues.get(seriesKey(sample));
      return [
        "EVAL",
        replaceFieldScript,
        1,
        key,
        field,
        entry,
        last ? lastValueEntry({ ...last, kind: sample.kind }) : "",
      ];
    }),
  );
  // An older sample may have arrived just before its series was removed. If so, add the series again.
  const written = await read(stale.filter(({ sample }) => !lastValues.has(seriesKey(sample))));
  if (written.length === 0) return;
  const expireAtMs = expiryOf(newestMsOf(written), options.hostRetentionMs(hostId));
  await servers.send(hostId, lastValueCommands(key, written, expireAtMs));
}

/** Moves `last_seen` back to the newest sample that is left, or removes a host that has none. */
async function updateHost(context: PlainContext, hostId: string, filter: DeletionFilter): Promise<void> {
  const { servers, keys } = context;
  const entry = await readHostEntry(context, hostId);
  if (entry === undefined) return;
  const samples = (await readLatest(context, hostId))?.samples ?? [];
  const key = keys.host(hostId);
  const commands: Command[] = [];
  let lastSeen: number | string = entry.lastSeenMs || "";
  if (filter.covers(entry.lastSeenMs)) {
    lastSeen = samples.length === 0 ? "" : newestMsOf(samples);
    commands.push(["EVAL", replaceFieldScript, 1, key, "last_seen", entry.lastSeenMs, lastSeen]);
  }
  if (samples.length === 0 && filter.removesHost(hostId, entry.metadata))
    commands.push(["EVAL", deleteHostScript, 1, key, lastSeen]);
  if (commands.length > 0) await servers.send(hostId, commands);
}

function newestMsOf(samples: readonly LatestSample[]): number {
  return samples.reduce(
    (newestMs, { timestampMs }) => Math.max(newestMs, timestampMs),
    Number.NEGATIVE_INFINITY,
  );
}
