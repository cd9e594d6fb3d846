import { crc32 } from "node:zlib";
import type { Layouts } from "@mon/store/internal";
import type { RecordBuffer } from "./buffer-pool.ts";
import { referencesEnd } from "./referenced-samples.ts";
import type { InstantRange } from "./sequence-record.ts";
import { columnsEnd } from "./written-columns.ts";
import { byReference, type WrittenFragment, withColumns } from "./written-fragment.ts";

/**
 * The header of a journal record. A record starts at a multiple of {@link alignment}, both in the file and in memory. It
 * consists of a header of {@link recordHeadBytes} and its entries. All numbers are little-endian.
 *
 * An entry starts with an f64 timestamp, the u32 length of the fragment, the u8 length of the host id, a u8 form, and the host
 * id. The form determines what follows. Below 8, it is a number of padding bytes, which precede the whole fragment. With
 * {@link valuesOnly}, an earlier fragment in the record differs only in its values: a u32 gives the distance back to it, and
 * the values follow. With {@link references}, the fragment refers to series definitions; see `referenced-samples.ts`. With
 * {@link referencesAndColumns}, its columns follow; see `written-columns.ts`.
 *
 * | at | head                                                              |
 * | -- | ----------------------------------------------------------------- |
 * | 0  | u32 magic                                                         |
 * | 4  | u32 CRC-32 of the file's salt, the head from here on, the entries |
 * | 8  | u32 bytes of the entries                                          |
 * | 12 | u32 entries                                                       |
 * | 16 | f64 sequence                                                      |
 * | 24 | f64 when it was written                                           |
 * | 32 | f64 first, f64 last timestamp of it and of the commits before       |
 * | 48 | f64 first, f64 last timestamp of it                                 |
 */
export interface RecordHead {
  readonly sequence: number;
  readonly wallMs: number;
  readonly own: Readonly<InstantRange>;
  readonly recent: Readonly<InstantRange>;
  readonly entries: number;
  /** Bytes of the entries. */
  readonly length: number;
}

export const recordHeadBytes = 64;
export const alignment = 64;
const entryHeadBytes = 14;
/** Padding is shorter than this. It gives a fragment the same word alignment as its source, which makes the copy faster. */
const paddingMax = 8;
/** The form of an entry that has only values. */
const valuesOnly = 0xff;
/** The form of an entry that refers to series definitions. */
const references = 0xfe;
const referencesAndColumns = 0xfd;
/** The size of the distance from a values-only entry back to the fragment that has its other bytes. */
const distanceBytes = 4;

const magic = 0x314a_4f4d;

/** The next multiple of {@link alignment}. */
export function aligned(position: number): number {
  return (position + alignment - 1) & -alignment;
}

/** Writes the header of the record at `start`, whose entries must already be in place. */
export function putRecordHead(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  head: RecordHead,
  seed: number,
): void {
  view.setUint32(start, magic, true);
  view.setUint32(start + 8, head.length, true);
  view.setUint32(start + 12, head.entries, true);
  view.setFloat64(start + 16, head.sequence, true);
  view.setFloat64(start + 24, head.wallMs, true);
  view.setFloat64(start + 32, head.recent.minMs, true);
  view.setFloat64(start + 40, head.recent.maxMs, true);
  view.setFloat64(start + 48, head.own.minMs, true);
  view.setFloat64(start + 56, head.own.maxMs, true);
  view.setUint32(start + 4, checksum(bytes, start, head.length, seed), true);
}

function checksum(bytes: Uint8Array, start: number, length: number, seed: number): number {
  return crc32(bytes.subarray(start + 8, start + recordHeadBytes + length), seed);
}

/** Parses the header of the record at `start`. Returns undefined if there is no record with a valid checksum. */
export function recordHeadAt(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  seed: number,
): RecordHead | undefined {
  if (start + recordHeadBytes > bytes.length || view.getUint32(start, true) !== magic) return undefined;
  const length = view.getUint32(start + 8, true);
  if (start + recordHeadBytes + length > bytes.length) return undefined;
  if (view.getUint32(start + 4, true) !== checksum(bytes, start, length, seed)) return undefined;
  return {
    length,
    entries: view.getUint32(start + 12, true),
    sequence: view.getFloat64(start + 16, true),
    wallMs: view.getFloat64(start + 24, true),
    recent: { minMs: view.getFloat64(start + 32, true), maxMs: view.getFloat64(start + 40, true) },
    own: { minMs: view.getFloat64(start + 48, true), maxMs: view.getFloat64(start + 56, true) },
  };
}

/** Returns the maximum size of an entry. */
export function entrySizeMax(hostId: string, fragmentBytes: number): number {
  return entryHeadBytes + hostId.length + paddingMax + fragmentBytes;
}

/** Writes the head of an entry, and the host's id. @returns where that ends */
export function putEntryHead(
  { bytes, view }: RecordBuffer,
  start: number,
  hostId: string,
  timestampMs: number,
  length: number,
): number {
  // The length is read only once, because the access is polymorphic over V8's string representations and therefore slow.
  const idLength = hostId.length;
  view.setFloat64(start, timestampMs, true);
  view.setUint32(start + 8, length, true);
  bytes[start + 12] = idLength;
  const idStart = start + entryHeadBytes;
  for (let i = 0; i < idLength; i++) bytes[idStart + i] = hostId.charCodeAt(i);
  return idStart + idLength;
}

/** Writes a whole fragment after the header of the entry at `start`. @returns the offset of the fragment */
export function putWhole(
  { bytes }: RecordBuffer,
  start: number,
  headEnd: number,
  fragment: Uint8Array,
): number {
  const padding = (fragment.byteOffset - headEnd) & (paddingMax - 1);
  const offset = headEnd + padding;
  bytes[start + 13] = padding;
  for (let i = headEnd; i < offset; i++) bytes[i] = 0;
  bytes.set(fragment, offset);
  return offset;
}

/** Marks an entry as values-only, and writes the distance to the fragment at `whole`. @returns the offset for the values */
export function putReference(
  { bytes, view }: RecordBuffer,
  start: number,
  headEnd: number,
  whole: number,
): number {
  bytes[start + 13] = valuesOnly;
  view.setUint32(headEnd, headEnd - whole, true);
  return headEnd + distanceBytes;
}

/** Marks the entry at `start` as one that refers to series definitions. */
export function markReferences({ bytes }: RecordBuffer, start: number, hasColumns: boolean): void {
  bytes[start + 13] = hasColumns ? referencesAndColumns : references;
}

/** An entry of a record, and its location. */
export interface RecordEntry extends WrittenFragment {
  readonly hostId: string;
  readonly timestampMs: number;
}

/**
 * Yields the entries of the verified record at `start`. Their offsets are relative to `start`.
 *
 * @param layouts - a cache of layouts that all records share
 */
export function* entriesAt(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  head: RecordHead,
  layouts: Layouts,
): Generator<RecordEntry> {
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const valueBytes = new Map<number, number>();
  let position = start + recordHeadBytes;
  for (let i = 0; i < head.entries; i++) {
    const timestampMs = view.getFloat64(position, true);
    const length = view.getUint32(position + 8, true);
    const padding = bytes[position + 13]!;
    const idStart = position + entryHeadBytes;
    const idEnd = idStart + bytes[position + 12]!;
    const hostId = text.toString("latin1", idStart, idEnd);
    if (padding === references) {
      yield { hostId, timestampMs, offset: idEnd - start, length, whole: byReference };
      position = referencesEnd(view, idEnd);
    } else if (padding === referencesAndColumns) {
      yield { hostId, timestampMs, offset: idEnd - start, length, whole: withColumns };
      position = columnsEnd(view, idEnd);
    } else if (padding === valuesOnly) {
      const whole = idEnd - view.getUint32(idEnd, true);
      let size = valueBytes.get(whole);
      if (size === undefined) {
        size = 8 * layouts.of(bytes.subarray(whole, whole + length)).valueOffsets.length;
        valueBytes.set(whole, size);
      }
      const offset = idEnd + distanceBytes;
      yield { hostId, timestampMs, offset: offset - start, length, whole: whole - start };
      position = offset + size;
    } else {
      const offset = idEnd + padding;
      yield { hostId, timestampMs, offset: offset - start, length, whole: offset - start };
      position = offset + length;
    }
  }
}
