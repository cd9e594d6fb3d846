import { crc32 } from "node:zlib";
import type { Entry } from "@mon/raft";
import type { EntryType } from "@mon/raft/internal";
import { getInteger, putInteger, viewOf } from "./bytes.ts";
import type { ChainPosition } from "./head.ts";
import { entryKeyBytes, putEntryKey } from "./key.ts";

const types: readonly EntryType[] = ["command", "noop", "config"];

/** A value is a header (type, term, timestamp, the previous entry's checksum), the data, and the entry's own checksum. */
const headBytes = 21;
const checksumBytes = 4;

/** An entry's key and value. */
export interface EntryRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Encodes the entries that follow `after` into one buffer. Each record includes the previous record's checksum, so the
 * checksums form a chain, and the last one verifies all entries and their order.
 *
 * @returns the records, and the new end of the chain
 */
export function encodeEntries(
  after: ChainPosition,
  entries: readonly Entry[],
): { records: EntryRecord[]; last: ChainPosition } {
  const overhead = entryKeyBytes + headBytes + checksumBytes;
  const buffer = new Uint8Array(entries.reduce((sum, { data }) => sum + overhead + data.length, 0));
  const view = viewOf(buffer);
  const records: EntryRecord[] = [];
  let last = after;
  let at = 0;
  for (const { index, term, type, data, timestampMs } of entries) {
    const valueAt = at + entryKeyBytes;
    const checksumAt = valueAt + headBytes + data.length;
    putEntryKey(buffer.subarray(at, valueAt), index);
    buffer[valueAt] = types.indexOf(type);
    putInteger(view, valueAt + 1, term);
    view.setFloat64(valueAt + 9, timestampMs);
    view.setUint32(valueAt + 17, last.crc32);
    buffer.set(data, valueAt + headBytes);
    // Key and value are adjacent in the buffer, so one pass covers both.
    const checksum = crc32(buffer.subarray(at, checksumAt));
    view.setUint32(checksumAt, checksum);
    records.push({
      key: buffer.subarray(at, valueAt),
      value: buffer.subarray(valueAt, checksumAt + checksumBytes),
    });
    last = { index, term, crc32: checksum };
    at = checksumAt + checksumBytes;
  }
  return { records, last };
}

/** A decoded entry with its checksums. */
export interface StoredEntry {
  readonly entry: Entry;
  readonly crc32: number;
  /** The checksum of the previous entry. */
  readonly previousCrc32: number;
}

/** Decodes a record, or returns undefined if it is corrupt. The entry's data is a view of `value`. */
export function decodeEntry(index: number, key: Uint8Array, value: Uint8Array): StoredEntry | undefined {
  const checksumAt = value.length - checksumBytes;
  if (checksumAt < headBytes) return undefined;
  const view = viewOf(value);
  const checksum = view.getUint32(checksumAt);
  const type = types[value[0]!];
  if (type === undefined || checksum !== crc32(value.subarray(0, checksumAt), crc32(key))) return undefined;
  return {
    entry: {
      index,
      term: getInteger(view, 1),
      type,
      // LevelDB returns a `Buffer`, whose methods behave differently from those of the `Uint8Array` that was appended.
      data: new Uint8Array(value.buffer, value.byteOffset + headBytes, checksumAt - headBytes),
      timestampMs: view.getFloat64(9),
    },
    crc32: checksum,
    previousCrc32: view.getUint32(17),
  };
}
