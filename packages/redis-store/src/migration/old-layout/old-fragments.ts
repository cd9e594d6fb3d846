/** Decodes the fragments in the buckets and the host hashes of the old packed layout. */
import { SampleFrame } from "@mon/store/internal";
import {
  hasValuesAlone,
  idAt,
  instantAt,
  seriesListField,
  seriesListIdOf,
  wordAt,
} from "./fragment-field.ts";
import { pointerFieldOf, readPointer } from "./latest-pointer.ts";
import { seriesListIdFrom } from "./series-list-id.ts";

/** Returns the values of some fields of one of a host's buckets. */
export type ReadBucket = (
  bucketStartMs: number,
  fields: readonly Uint8Array[],
) => Promise<(Uint8Array | undefined)[]>;

export interface OldFragment {
  readonly timestampMs: number;
  readonly bytes: Uint8Array;
}

/** Returns the canonical bytes of fragments. The result is undefined for one that is gone, and the stored bytes for a damaged one. */
export async function readFragments(
  read: ReadBucket,
  bucketStartMs: number,
  fields: readonly Uint8Array[],
): Promise<(Uint8Array | undefined)[]> {
  const ids = [...new Set(fields.filter(hasValuesAlone).map(seriesListIdOf))];
  const values = await read(bucketStartMs, [...fields, ...ids.map(seriesListField)]);
  const lists = new Map(ids.map((id, i) => [id, values[fields.length + i]]));
  const frames = new Map(Array.from(lists, ([id, list]) => [id, list && frameOf(id, list)]));
  return fields.map((field, i) => {
    const stored = values[i];
    if (stored === undefined || !hasValuesAlone(field)) return stored;
    const id = seriesListIdOf(field);
    // Values without their series list arrived late from a broken connection, and were never acknowledged.
    return lists.get(id) && (frames.get(id)?.fill(stored) ?? stored);
  });
}

/** Decodes the hash of a host, and fetches the fragments that it points to. @param entries - alternating fields and values */
export async function readHost(
  read: ReadBucket,
  entries: readonly Uint8Array[],
): Promise<{ newest: OldFragment[]; metadata: Record<string, string> }> {
  const newest: OldFragment[] = [];
  const metadata: [name: string, value: string][] = [];
  const pointers: { readonly blockStartMs: number; readonly field: Uint8Array }[] = [];
  for (let i = 0; i < entries.length; i += 2) {
    const [field, value] = [Buffer.from(entries[i]!), Buffer.from(entries[i + 1]!)];
    const letter = field.toString("latin1", 0, 1);
    if (letter === "m") metadata.push([field.toString("utf8", 2), value.toString()]);
    if (letter === "o")
      pointers.push({ blockStartMs: Number(value.toString()), field: pointerFieldOf(field) });
    const bytes = letter === "n" ? fragmentIn(field, value) : undefined;
    if (bytes !== undefined) newest.push({ timestampMs: instantAt(value, 0), bytes });
  }
  for (const [blockStartMs, ofBlock] of Map.groupBy(pointers, (pointer) => pointer.blockStartMs)) {
    const values = await read(
      blockStartMs,
      ofBlock.map(({ field }) => field),
    );
    const places = values.flatMap((value) => (value && readPointer(value)) ?? []);
    for (const [bucketStartMs, ofBucket] of Map.groupBy(places, (place) => place.bucketStartMs)) {
      const fragments = await readFragments(
        read,
        bucketStartMs,
        ofBucket.map(({ field }) => field),
      );
      for (const [i, bytes] of fragments.entries())
        if (bytes !== undefined) newest.push({ timestampMs: ofBucket[i]!.timestampMs, bytes });
    }
  }
  return { newest, metadata: Object.fromEntries(metadata) };
}

/** After its timestamp, an `n` field has canonical bytes, or a zero byte, the size of the values, the values and their series list. */
function fragmentIn(field: Uint8Array, value: Uint8Array): Uint8Array | undefined {
  if (value[8] !== 0) return value.subarray(8);
  const valuesEnd = 13 + wordAt(value, 9);
  return frameOf(idAt(field, 1), value.subarray(valuesEnd))?.fill(value.subarray(13, valuesEnd));
}

/** Returns undefined if a series list does not match its id. */
function frameOf(id: string, list: Uint8Array): SampleFrame | undefined {
  return seriesListIdFrom(list) === id ? new SampleFrame(new Uint8Array(list)) : undefined;
}
