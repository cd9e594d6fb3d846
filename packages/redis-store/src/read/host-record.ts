import { decodeSamples, type Sample, StoreError } from "@mon/store";
import { instantAt, wordAt } from "../keys/fragment-field.ts";
import type { KnownSeriesLists } from "../series-lists/known-series-lists.ts";
import { textOf } from "./ask.ts";

/** A host's newest fragment for one series list. If several are stored for a list, the newest of them applies. */
export interface LatestFragment {
  /** Its field in the host's hash: a letter, the hash of its series list, and a suffix that makes it unique. */
  readonly field: Uint8Array;
  /** Whether the fragment is in an open block, and the host's hash holds only a reference to its pointer. */
  readonly isPointer: boolean;
  readonly timestampMs: number;
  readonly bytes: Uint8Array;
  /** Whether the read left out the bytes, because the reader had them already. */
  readonly isOmitted?: true;
}

/**
 * The size of an `o` field, and the offset of the timestamp in an `n` field. A field that ends with a timestamp always has the same
 * samples. Release 0.4.0 and earlier write `n` fields without one, and overwrite them when equal samples arrive later.
 */
export const shortFieldBytes = 17;

/** The id of a fragment's series list, in Latin-1. */
export function seriesListOf({ field }: Pick<LatestFragment, "field">): string {
  return bufferOf(field).toString("latin1", 1, 9);
}

/** Decodes a fragment. Returns undefined if it is damaged; range reads that cover it report the damage. */
export function samplesOf({ bytes }: Pick<LatestFragment, "bytes">): Sample[] | undefined {
  try {
    return decodeSamples(bytes);
  } catch (error) {
    if (error instanceof StoreError) return undefined;
    throw error;
  }
}

/** The location of a series list's latest pointer, which is in the first bucket of an open block. */
export interface PointerPlace {
  readonly field: Uint8Array;
  readonly blockStartMs: number;
}

/** The hash of a host, decoded. */
export interface HostRecord {
  /** The host's version; empty if the host does not exist. */
  readonly version: string;
  readonly latestFragments: readonly LatestFragment[];
  readonly pointers: readonly PointerPlace[];
  readonly metadata: Readonly<Record<string, string>>;
}

const v = 0x76;
const n = 0x6e;
const o = 0x6f;
const m = 0x6d;

/**
 * Decodes the hash of a host, without following its pointers.
 *
 * @param entries - alternating fields and values
 * @param seriesLists - undefined if only timestamps are needed. The bytes of the fragments are then empty.
 */
export function readHostRecord(
  entries: readonly Uint8Array[],
  seriesLists: KnownSeriesLists | undefined,
): HostRecord {
  let version = "";
  const metadata: [name: string, value: string][] = [];
  const latestFragments: LatestFragment[] = [];
  const pointers: PointerPlace[] = [];
  for (let i = 0; i < entries.length; i += 2) {
    const field = entries[i]!;
    const value = entries[i + 1]!;
    switch (field[0]) {
      case n: {
        if (value.length === 0 && field.length > shortFieldBytes) {
          const timestampMs = instantAt(field, shortFieldBytes);
          latestFragments.push({ field, isPointer: false, timestampMs, bytes: value, isOmitted: true });
          break;
        }
        const bytes = seriesLists ? fragmentIn(value, field, seriesLists) : value.subarray(0, 0);
        if (bytes !== undefined)
          latestFragments.push({ field, isPointer: false, timestampMs: instantAt(value, 0), bytes });
        break;
      }
      case o:
        pointers.push({ field, blockStartMs: Number(textOf(value)) });
        break;
      case v:
        version = textOf(value)!;
        break;
      case m:
        metadata.push([bufferOf(field).toString("utf8", 2), bufferOf(value).toString("utf8")]);
    }
  }
  return { version, latestFragments, pointers, metadata: Object.fromEntries(metadata) };
}

/**
 * Returns the canonical bytes of the fragment in an `n` field. After the timestamp, the value has either these bytes, or a zero
 * byte followed by the size of the values, the values and the series list.
 */
function fragmentIn(
  value: Uint8Array,
  field: Uint8Array,
  seriesLists: KnownSeriesLists,
): Uint8Array | undefined {
  const start = 8;
  if (value[start] !== 0) return value.subarray(start);
  const valuesStart = start + 5;
  const valuesEnd = valuesStart + wordAt(value, start + 1);
  const seriesList = seriesLists.learn(bufferOf(field).toString("latin1", 1, 9), value.subarray(valuesEnd));
  return seriesList?.frame.fill(value.subarray(valuesStart, valuesEnd));
}

/**
 * Returns the timestamp of a host's newest report, or undefined if the host has only metadata. If a block expired before its
 * pointers were resolved, the block's start is used.
 */
export function lastSeenOf({ latestFragments, pointers }: HostRecord): number | undefined {
  let lastMs: number | undefined;
  for (const { timestampMs } of latestFragments)
    if (lastMs === undefined || timestampMs > lastMs) lastMs = timestampMs;
  for (const { blockStartMs } of pointers)
    if (lastMs === undefined || blockStartMs > lastMs) lastMs = blockStartMs;
  return lastMs;
}

function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
