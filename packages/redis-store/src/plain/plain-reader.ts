import { setImmediate } from "node:timers/promises";
import type { ColumnSlice, ReadRequest, Sample, TimeRange } from "@mon/store";
import { ColumnBuilder, encodeSamples, sliceSamplesMax } from "@mon/store/internal";
import { isHostId } from "../keys/key-space.ts";
import { clockSkewMsMax } from "../servers/clock-skew.ts";
import { type Command, pairsOf } from "../servers/server-commands.ts";
import { reasonOf } from "../wire/reason.ts";
import type { PlainContext } from "./context.ts";
import { type SampleJson, sampleFromJson } from "./sample-json.ts";

/** The content of one data key. */
export interface StoredReports {
  readonly timestampMs: number;
  /** The samples of each report, in the canonical encoding. */
  readonly reports: readonly Uint8Array[];
  /** Describes what could not be read. */
  readonly missing: readonly string[];
}

/** A batch of keys is sized to return about this much JSON, judging by the batch before it. */
const batchBytes = 1 << 20;
const firstBatchKeys = 8;
const batchKeysMax = 512;
/** The number of problems after which a slice lists no more. */
const missingMax = 10;

/** Runs commands on the keys of one host. */
type ReadCommands = (commands: readonly Command[]) => Promise<readonly unknown[]>;

/** Reads the data keys of a range in order of time: ZRANGEBYSCORE on the index, then one pipeline for a batch of keys. */
export async function* readReports(
  context: PlainContext,
  request: ReadRequest,
  read: ReadCommands = (commands) => context.servers.read(request.hostId, commands),
): AsyncGenerator<StoredReports> {
  const { keys, options, now } = context;
  const { hostId, endMs, signal, wants = () => true } = request;
  // An older key may have expired before the cleaner has removed it from the index.
  const keptFromMs = now() - options.retentionMs(hostId) + clockSkewMsMax;
  for (let startMs = request.startMs, limit = firstBatchKeys; ; ) {
    signal?.throwIfAborted();
    const timestamps = await readIndex(context, hostId, { startMs, endMs }, limit, read);
    if (timestamps.length === 0) return;
    const names = timestamps.map((timestampMs) => keys.metrics(hostId, timestampMs));
    const hashes = await read(names.map((key) => ["HGETALL", key]));
    let bytes = 1;
    for (const [i, timestampMs] of timestamps.entries()) {
      const fields = pairsOf(hashes[i]).filter(([field]) => field === "data" || field.startsWith("data:"));
      const reports: Uint8Array[] = [];
      const missing =
        fields.length === 0 && timestampMs >= keptFromMs
          ? [`${names[i]} is in the index, but does not exist`]
          : [];
      for (const [field, json] of fields) {
        // The reports of a large exporter exceed a batch many times over.
        if (bytes > batchBytes) await setImmediate();
        bytes += json.length;
        try {
          reports.push(encodeSamples(samplesFrom(json).filter(wants)));
        } catch (error) {
          missing.push(`the field ${field} of ${names[i]} is malformed: ${reasonOf(error)}`);
        }
      }
      yield { timestampMs, reports, missing };
    }
    if (timestamps.length < limit) return;
    startMs = timestamps.at(-1)! + 1;
    limit = Math.min(batchKeysMax, Math.ceil((limit * batchBytes) / bytes));
  }
}

/**
 * Reads a range as columns. Reports that share a timestamp are folded (R4).
 *
 * @param losses - descriptions of lost data, which are added to the first slice
 */
export async function* readSlices(
  context: PlainContext,
  request: ReadRequest,
  losses: readonly string[],
): AsyncGenerator<ColumnSlice> {
  const builder = new ColumnBuilder(() => true);
  const missing = [...losses];
  let ageMs = 0;
  const onLag = (lagMs: number): void => {
    ageMs = Math.max(ageMs, lagMs);
  };
  const read = request.ageMsMax ? fromReplicas(context, request.hostId, request.ageMsMax, onLag) : undefined;
  const take = (range: TimeRange): ColumnSlice => {
    const slice = {
      ...range,
      columns: builder.take(),
      conflicts: builder.conflicts,
      missing: missing.splice(0),
      ...(ageMs > 0 && { ageMs }),
    };
    ageMs = 0;
    builder.conflicts = 0;
    builder.samples = 0;
    return slice;
  };
  let { startMs } = request;
  for await (const stored of readReports(context, request, read)) {
    for (const bytes of stored.reports) builder.add(stored.timestampMs, bytes);
    if (missing.length < missingMax) missing.push(...stored.missing);
    if (builder.samples < sliceSamplesMax) continue;
    yield take({ startMs, endMs: stored.timestampMs });
    startMs = stored.timestampMs + 1;
  }
  if (builder.samples > 0 || missing.length > 0 || ageMs > 0) yield take({ startMs, endMs: request.endMs });
}

/** Reads from replicas that lag by no more than `ageMsMax`, and otherwise from primaries. */
function fromReplicas(
  { servers, replicas }: PlainContext,
  hostId: string,
  ageMsMax: number,
  onLag: (lagMs: number) => void,
): ReadCommands {
  return async (commands) => {
    const { replies, ageMs } = await replicas.read(hostId, commands, ageMsMax);
    onLag(ageMs);
    // The index may have come from a server that is further ahead, so only the primary can tell that a data key is missing.
    const isUsable = (reply: unknown, i: number): boolean =>
      Array.isArray(reply) && (reply.length > 0 || commands[i]![0] !== "HGETALL");
    const rest = commands.filter((_, i) => !isUsable(replies[i], i));
    const ofPrimaries = rest.length === 0 ? [] : await servers.read(hostId, rest);
    let next = 0;
    return replies.map((reply, i) => (isUsable(reply, i) ? reply : ofPrimaries[next++]));
  };
}

/** Returns the first timestamps that a host's index has in a range. */
export async function readIndex(
  { servers, keys }: PlainContext,
  hostId: string,
  { startMs, endMs }: TimeRange,
  limit: number,
  read: ReadCommands = (commands) => servers.read(hostId, commands),
): Promise<number[]> {
  // The negated comparison also catches NaN bounds.
  if (!isHostId(hostId) || !(startMs <= endMs)) return [];
  const [entries] = await read([
    ["ZRANGEBYSCORE", keys.index(hostId), startMs, endMs, "WITHSCORES", "LIMIT", 0, limit],
  ]);
  return pairsOf(entries).map(([, score]) => Number(score));
}

function samplesFrom(json: string): Sample[] {
  const samples: SampleJson[] = JSON.parse(json);
  if (!Array.isArray(samples)) throw new TypeError("expected an array of samples");
  return samples.map(sampleFromJson);
}
