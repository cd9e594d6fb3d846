import { compareSamples, fragmentFromSamples, type Sample, seriesKey } from "@mon/store";
import { fragmentFieldBytes, putFragmentField, putInstant } from "../keys/fragment-field.ts";
import type { KeySpace } from "../keys/key-space.ts";
import { type LatestFragment, samplesOf } from "../read/host-record.ts";
import { readHashes } from "../read/latest-pointers.ts";
import type { KnownSeriesLists } from "../series-lists/known-series-lists.ts";
import type { Servers } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { CommandWriter } from "../wire/command-writer.ts";
import { resolvePointers } from "./resolve-pointers.ts";
import { condenseScript } from "./scripts.ts";

// A host's hash keeps the newest fragment of every series list that the host has sent. If its series change often, there are many
// lists, and most of their samples are outdated. Condensing removes those samples, which bounds the size of the hash.

export interface CondenseDeps {
  readonly servers: Servers;
  readonly keys: KeySpace;
  readonly seriesLists: KnownSeriesLists;
}

/**
 * Rewrites the newest fragments in a host's hash so that they hold only the newest sample of each series. The script replaces
 * fragments only if they are unchanged, so writers need not wait.
 *
 * @returns the new number of fragments, or undefined if they changed meanwhile
 * @throws {StoreError} STORE_UNAVAILABLE
 */
export async function condense(
  { servers, keys, seriesLists }: CondenseDeps,
  hostId: string,
): Promise<number | undefined> {
  await resolvePointers({ servers, keys }, hostId);
  const [record] = await readHashes({ servers, keys, seriesLists }, [hostId]);
  const { latestFragments } = record!;
  const { kept, made, gone } = condensed(latestFragments);
  if (gone.length === 0) return latestFragments.length;
  const commands = new CommandWriter();
  commands.begin(5 + 2 * gone.length + 2 * made.length);
  commands.text("EVALSHA").text(condenseScript.sha).text("1").text(keys.host(hostId)).integer(gone.length);
  for (const { field, timestampMs } of gone) commands.bytes(field).bytes(instantBytes(timestampMs));
  for (const { timestampMs, samples } of made)
    for (const bytes of latestEntry(seriesLists, hostId, timestampMs, samples)) commands.bytes(bytes);
  const [outcome] = await servers.send([{ slot: slotOf(hostId), commands: commands.take(), count: 1 }]);
  if (outcome!.error !== undefined) throw outcome!.error;
  return outcome!.replies[0] === 1 ? kept + made.length : undefined;
}

const name = Buffer.alloc(fragmentFieldBytes);

/** Returns the field and value that store samples as a newest fragment in a host's hash. */
export function latestEntry(
  seriesLists: KnownSeriesLists,
  hostId: string,
  timestampMs: number,
  samples: readonly Sample[],
): [field: Buffer, value: Buffer] {
  const fragment = fragmentFromSamples(hostId, timestampMs, samples);
  putFragmentField(name, fragment);
  const instant = name.subarray(0, 8);
  const start = Buffer.from(`n${seriesLists.ofSeries(samples).id}`, "latin1");
  return [Buffer.concat([start, name.subarray(8), instant]), Buffer.concat([instant, fragment.bytes])];
}

export function instantBytes(timestampMs: number): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  putInstant(bytes, 0, timestampMs);
  return bytes;
}

/** Which fragments stay, which are added, and which are removed. */
interface Condensed {
  readonly kept: number;
  readonly made: readonly { readonly timestampMs: number; readonly samples: readonly Sample[] }[];
  readonly gone: readonly LatestFragment[];
}

/** Keeps fragments whose samples are all the newest of their series, and merges the newest samples of the others. */
function condensed(latestFragments: readonly LatestFragment[]): Condensed {
  const decoded = latestFragments.map((latest) => ({ latest, samples: samplesOf(latest) ?? [] }));
  const newest = new Map<string, { timestampMs: number; sample: Sample; of: LatestFragment }>();
  for (const { latest, samples } of decoded) {
    for (const sample of samples) {
      const key = seriesKey(sample);
      const known = newest.get(key);
      const difference =
        known === undefined
          ? 1
          : latest.timestampMs - known.timestampMs || compareSamples(sample, known.sample);
      if (difference > 0) newest.set(key, { timestampMs: latest.timestampMs, sample, of: latest });
    }
  }
  const gone: LatestFragment[] = [];
  const lastMs = Math.max(...latestFragments.map(({ timestampMs }) => timestampMs));
  const left = new Map<number, Sample[]>();
  for (const { latest, samples } of decoded) {
    const own = samples.filter((sample) => newest.get(seriesKey(sample))!.of === latest);
    // An empty fragment is kept if it is the newest, because it records when the host was last seen.
    if (own.length === samples.length && (own.length > 0 || latest.timestampMs === lastMs)) continue;
    gone.push(latest);
    const together = left.get(latest.timestampMs) ?? [];
    left.set(latest.timestampMs, together);
    together.push(...own);
  }
  const made = [...left]
    .filter(([, samples]) => samples.length > 0)
    .map(([timestampMs, samples]) => ({ timestampMs, samples }));
  return { kept: latestFragments.length - gone.length, made, gone };
}
