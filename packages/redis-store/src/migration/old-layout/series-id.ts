import { decodeSamples, Kind, type Series } from "@mon/store";
import { ByteReader, ByteWriter, fieldEnd, murmur3, tag, varintEnd } from "@mon/store/internal";

/** The 64-bit hash of a series' name and labels. It is also the series' field in the hash of its host's series. */
export interface SeriesId {
  readonly high: number;
  readonly low: number;
}

/** A series of a series list. */
export interface ListedSeries extends SeriesId {
  readonly kind: Kind;
  /** The series as a canonical sample of value 0. */
  readonly bytes: Uint8Array;
}

/** @throws {StoreError} STORE_FRAGMENT_INVALID */
export function decodeSeries(bytes: Uint8Array): Series {
  const { name, labels, kind } = decodeSamples(bytes)[0]!;
  return { name, labels, kind };
}

/** Returns a string for use as the key of a map. */
export function keyOfId({ high, low }: SeriesId): string {
  return String.fromCharCode(high >>> 16, high & 0xffff, low >>> 16, low & 0xffff);
}

const withoutKind = new ByteWriter();

/** Splits a series list, whose hash the caller has verified, and computes the ids without decoding any string. */
export function listedSeries(list: Uint8Array): ListedSeries[] {
  const listed: ListedSeries[] = [];
  for (let start = 0, end = 0; start < list.length; start = end) {
    end = fieldEnd(list, start);
    const fieldsStart = varintEnd(list, start + 1);
    let kindStart = fieldsStart;
    while (kindStart < end && list[kindStart] !== tag.kind) kindStart = fieldEnd(list, kindStart);
    const bytes = list.subarray(start, end);
    if (kindStart >= end) {
      const { high, low } = murmur3(bytes);
      listed.push({ high, low, kind: Kind.unspecified, bytes });
      continue;
    }
    withoutKind.clear();
    withoutKind.byte(tag.samples);
    withoutKind.varint(kindStart - fieldsStart);
    withoutKind.put(list.subarray(fieldsStart, kindStart));
    const { high, low } = murmur3(withoutKind.bytes.subarray(0, withoutKind.length));
    // A newer version may know more kinds, which are kept.
    const kind = new ByteReader(list, kindStart + 1, end).varint() as Kind;
    listed.push({ high, low, kind, bytes });
  }
  return listed;
}
