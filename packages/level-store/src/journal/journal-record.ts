import { crc32 } from "node:zlib";
import type { Layouts } from "@mon/store/driver";
import type { RecordBuffer } from "./buffer-pool.ts";
import { referencesEnd } from "./referenced-samples.ts";
import type { InstantRange } from "./sequence-record.ts";
import { byReference, type WrittenFragment } from "./written-fragment.ts";

/**
 * A record of the journal: a head of {@link recordHeadBytes}, then entries, each of f64 timestamp, u32 length, u8 length
 * of the host's id, u8 padding, the id, so many bytes of padding, and the fragment. Where a fragment before it in the record
 * differs from it in values only, the padding is {@link valuesOnly}; the id is then followed by u32, how far before that place
 * the other fragment begins, and by the values alone. With the padding {@link references} the id is followed by a fragment that
 * refers to its series. Numbers are little-endian. A record begins at a multiple of
 * {@link alignment}, in the file and in memory.
 *
 * | at | head                                                              |
 * | -- | ----------------------------------------------------------------- |
 * | 0  | u32 magic                                                         |
 * | 4  | u32 CRC-32 of the file's salt, the head from here on, the entries |
 * | 8  | u32 bytes of the entries                                          |
 * | 12 | u32 entries                                                       |
 * | 16 | f64 sequence                                                      |
 * | 24 | f64 when it was written                                           |
 * | 32 | f64 first, f64 last instant of it and of the commits before       |
 * | 48 | f64 first, f64 last instant of it                                 |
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
/** Padding is less than this: it lets a fragment lie in its word as it did where it came from, which copies faster. */
const paddingMax = 8;
/** Replaces the padding before values alone. */
const valuesOnly = 0xff;
/** Replaces the padding before a fragment that refers to its series. */
const references = 0xfe;
/** Before values alone: how far back the fragment begins that has the other bytes. */
const distanceBytes = 4;

const magic = 0x314a_4f4d;

/** The next multiple of {@link alignment}. */
export function aligned(position: number): number {
  return (position + alignment - 1) & -alignment;
}

/** Writes the head of the record that stands in `bytes` from `start` on, entries and all. */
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

/** The head of the record that stands in `bytes` at `start`; undefined when none does whose checksum holds. */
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

/** What an entry takes at most. */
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
  // Read once: strings come in many kinds, which make it a call each time.
  const idLength = hostId.length;
  view.setFloat64(start, timestampMs, true);
  view.setUint32(start + 8, length, true);
  bytes[start + 12] = idLength;
  const idStart = start + entryHeadBytes;
  for (let i = 0; i < idLength; i++) bytes[idStart + i] = hostId.charCodeAt(i);
  return idStart + idLength;
}

/** Writes a fragment behind the head of the entry that begins at `start`. @returns where it begins */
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

/** Says that values alone follow, and where the fragment begins that has the other bytes. @returns where they begin */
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

/** Says that the fragment of the entry that begins at `start` refers to its series. */
export function markReferences({ bytes }: RecordBuffer, start: number): void {
  bytes[start + 13] = references;
}

/** An entry of a record, where it stands. */
export interface RecordEntry extends WrittenFragment {
  readonly hostId: string;
  readonly timestampMs: number;
}

/**
 * The entries of the record that stands in `bytes` at `start`, whose checksum holds; offsets are from there.
 *
 * @param layouts - those that are known, for all records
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
