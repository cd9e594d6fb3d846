import type { Kind, Series } from "@mon/store";
import { instanceValueField } from "@mon/store/internal";
import { decodeSeries, encodeSeries, listedSeries, type SeriesId } from "../segments/series-id.ts";
import { idAt } from "./fragment-field.ts";

/** One entry of a host's series hash. */
export interface SeriesEntry {
  /** Its id: 64 bits of a hash of its name and labels, as eight characters of Latin-1. */
  readonly id: string;
  readonly kind: Kind;
  /** The kind as a byte, then the series as the canonical bytes of a sample whose value is 0 (R2). */
  readonly value: Uint8Array;
  /** Whether the series has an `instance` label. Such series count against a separate, higher limit. */
  readonly hasInstance: boolean;
}

export function seriesEntry(series: Series): SeriesEntry {
  return seriesEntries(encodeSeries(series))[0]!;
}

/** Returns the entries of a valid series list, in its order, without decoding any string. */
export function seriesEntries(list: Uint8Array): SeriesEntry[] {
  const listed = listedSeries(list);
  const values = new Uint8Array(list.length + listed.length);
  let end = 0;
  return listed.map((series) => {
    const { kind, bytes } = series;
    const start = end;
    end += 1 + bytes.length;
    values[start] = kind;
    values.set(bytes, start + 1);
    const value = values.subarray(start, end);
    return { id: idText(series), kind, value, hasInstance: entryHasInstance(value) };
  });
}

/**
 * Decodes a stored entry.
 *
 * @throws {StoreError} STORE_FRAGMENT_INVALID if the entry is malformed
 */
export function seriesOfEntry(value: Uint8Array): Series {
  return decodeSeries(value.subarray(1));
}

/** Whether a stored entry's series has an `instance` label. It does not throw if the entry is damaged or has a newer format. */
export function entryHasInstance(value: Uint8Array): boolean {
  return instanceValueField(value, 1) >= 0;
}

const idBytes = Buffer.alloc(8);

function idText({ high, low }: SeriesId): string {
  idBytes.writeUInt32BE(high, 0);
  idBytes.writeUInt32BE(low, 4);
  return idAt(idBytes, 0);
}
