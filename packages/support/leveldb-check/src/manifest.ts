import { Buffer } from "node:buffer";
import { LevelDbError } from "./errors.ts";
import { encodeRecord, hasRecordFrom, recordsOf } from "./record-log.ts";
import { prefixed, VarintReader, varint } from "./varint.ts";

/** A table that is in use. */
export interface TableEntry {
  readonly level: number;
  readonly number: number;
  /** The file's size. */
  readonly bytes: number;
  /** The table's smallest and largest internal key: the user key, followed by eight bytes of sequence and type. */
  readonly smallest: Uint8Array;
  readonly largest: Uint8Array;
}

/** The state of a LevelDB according to its MANIFEST. */
export interface Manifest {
  readonly comparator: Uint8Array;
  /** The tables in use by number. */
  readonly tables: ReadonlyMap<number, TableEntry>;
  /** Logs with this number or a greater one are in use; the one with this number must be there, unless it is 0. */
  readonly logNumber: number;
  /** A further log in use, 0 for none; only very old releases of LevelDB have it. */
  readonly previousLogNumber: number;
  /** A number greater than that of every file. */
  readonly nextFileNumber: number;
  /** The sequence number of the last write that is in a table. */
  readonly lastSequence: number;
}

/**
 * Reads a MANIFEST, which is a log of edits with tagged fields (`db/version_edit.cc` in LevelDB).
 *
 * A torn last record is ignored, as in LevelDB, because it was never synced. If that record was really damaged, the loss shows
 * as a missing file.
 *
 * @param path - for messages
 * @throws {LevelDbError} LEVELDB_DAMAGED
 */
export function manifestOf(file: Buffer, path: string): Manifest {
  const tables = new Map<number, TableEntry>();
  const manifest: { -readonly [Field in Exclude<keyof Manifest, "tables">]?: Manifest[Field] } = {};
  const records = recordsOf(file);
  for (;;) {
    const { done, value } = records.next();
    if (done) {
      if (value === undefined || file.subarray(value.at).every((byte) => byte === 0)) break;
      // A damaged length can also point beyond the end, so the record counts as torn only if no valid record follows.
      if (value.isCut && !hasRecordFrom(file, value.at + 1)) break;
      throw new LevelDbError(path, `the record at byte ${value.recordStart} is damaged`);
    }
    try {
      const { removed, added, ...fields } = editOf(value);
      for (const number of removed) tables.delete(number);
      for (const table of added) tables.set(table.number, table);
      Object.assign(manifest, fields);
    } catch (cause) {
      if (!(cause instanceof RangeError)) throw cause;
      throw new LevelDbError(path, cause.message, { cause });
    }
  }
  const { comparator, logNumber, nextFileNumber, lastSequence, previousLogNumber = 0 } = manifest;
  if (
    comparator === undefined ||
    logNumber === undefined ||
    nextFileNumber === undefined ||
    lastSequence === undefined
  ) {
    throw new LevelDbError(path, "no record names comparator, log, next file and sequence");
  }
  return { comparator, tables, logNumber, previousLogNumber, nextFileNumber, lastSequence };
}

interface Edit {
  readonly removed: number[];
  readonly added: TableEntry[];
  comparator?: Uint8Array;
  logNumber?: number;
  previousLogNumber?: number;
  nextFileNumber?: number;
  lastSequence?: number;
}

function editOf(record: Uint8Array): Edit {
  const reader = new VarintReader(record);
  const edit: Edit = { removed: [], added: [] };
  while (!reader.done) {
    const tag = reader.integer();
    switch (tag) {
      case 1:
        edit.comparator = reader.prefixed();
        break;
      case 2:
        edit.logNumber = reader.integer();
        break;
      case 3:
        edit.nextFileNumber = reader.integer();
        break;
      case 4:
        edit.lastSequence = reader.integer();
        break;
      case 5: // compaction pointer: level, key
        reader.integer();
        reader.prefixed();
        break;
      case 6: // level, number
        reader.integer();
        edit.removed.push(reader.integer());
        break;
      case 7:
        edit.added.push({
          level: reader.integer(),
          number: reader.integer(),
          bytes: reader.integer(),
          smallest: reader.prefixed(),
          largest: reader.prefixed(),
        });
        break;
      case 9:
        edit.previousLogNumber = reader.integer();
        break;
      default:
        throw new RangeError(`unknown field ${tag}`);
    }
  }
  return edit;
}

/** Encodes a MANIFEST as a file with a single record. */
export function encodeManifest(manifest: Manifest): Buffer {
  const { comparator, logNumber, previousLogNumber, nextFileNumber, lastSequence } = manifest;
  const fields: Uint8Array[] = [Uint8Array.of(1), prefixed(comparator)];
  const numbers = [
    [2, logNumber],
    [9, previousLogNumber],
    [3, nextFileNumber],
    [4, lastSequence],
  ] as const;
  for (const [tag, value] of numbers) fields.push(varint(tag), varint(value));
  for (const { level, number, bytes, smallest, largest } of manifest.tables.values()) {
    fields.push(varint(7), varint(level), varint(number), varint(bytes));
    fields.push(prefixed(smallest), prefixed(largest));
  }
  return encodeRecord(Buffer.concat(fields));
}
