import type { Entry } from "@mon/raft";
import type { LogIndex } from "@mon/raft/internal";
import type { LogState, TermRun } from "@mon/raft/storage";
import type { Database, Snapshot } from "./database.ts";
import { decodeEntry, type StoredEntry } from "./entry-record.ts";
import { corrupt } from "./failure.ts";
import type { Head } from "./head.ts";
import { entryKey, indexOfKey } from "./key.ts";

/** The result of a complete scan. */
export interface LogScan {
  readonly state: LogState;
  /** The lowest index that has a key, or the last index + 1 if there is none. */
  readonly floor: LogIndex;
  readonly entriesRead: number;
}

const endOfEntries = Uint8Array.of(0x66);

/**
 * Reads a complete log and verifies it against its head: indexes without gaps, terms that never decrease, checksums, and the
 * chain of checksums from the base to the last entry, which detects overwritten entries.
 *
 * @param onEntries - receives the verified entries in order, in chunks
 * @throws {RaftError} RAFT_LOG_CORRUPT
 */
export async function scanLog(
  database: Database,
  { base, last, hardState }: Head,
  {
    snapshot,
    onEntries,
  }: { snapshot?: Snapshot; onEntries?: (entries: readonly Entry[]) => Promise<void> } = {},
): Promise<LogScan> {
  const terms: TermRun[] = [];
  const configs: Entry[] = [];
  let at = base;
  let entriesRead = 0;
  let floor: LogIndex | undefined;
  const range = { gte: entryKey(0), lt: endOfEntries };
  for await (const chunk of database.scan(range, snapshot === undefined ? {} : { snapshot })) {
    const entries: Entry[] = [];
    for (const [key, value] of chunk) {
      const index = indexOfKey(key);
      if (index === undefined) throw corrupt(`${database.directory}: an entry has an invalid key`);
      floor ??= index;
      entriesRead++;
      // This compacted entry had not been deleted yet when the storage was closed or crashed.
      if (index <= base.index) continue;
      const { entry, crc32 } = decodeStored(at.index + 1, key, value, at.crc32);
      if (entry.term < at.term) {
        throw corrupt(`the term falls from ${at.term} to ${entry.term} at entry ${index}`, index);
      }
      if (terms.at(-1)?.term !== entry.term) terms.push({ index, term: entry.term });
      if (entry.type === "config") configs.push(entry);
      entries.push(entry);
      at = { index, term: entry.term, crc32 };
    }
    await onEntries?.(entries);
  }
  if (at.index !== last.index || at.term !== last.term || at.crc32 !== last.crc32) {
    throw corrupt(
      `the log's last entry, ${at.index} of term ${at.term}, is not the one that its head names, ${last.index} of term ${last.term}`,
      at.index + 1,
    );
  }
  return {
    state: {
      hardState,
      base: { index: base.index, term: base.term },
      lastIndex: last.index,
      terms,
      configs,
    },
    floor: floor ?? last.index + 1,
    entriesRead,
  };
}

/**
 * Decodes the entry of a record and checks that it is the one at `index`.
 *
 * @param previousCrc32 - the checksum of the entry before, when known
 * @throws {RaftError} RAFT_LOG_CORRUPT
 */
export function decodeStored(
  index: LogIndex,
  key: Uint8Array,
  value: Uint8Array,
  previousCrc32?: number,
): StoredEntry {
  const found = indexOfKey(key);
  if (found !== index) throw corrupt(`entry ${index} is missing: the next key is ${found}`, index);
  const stored = decodeEntry(index, key, value);
  if (stored === undefined) throw corrupt(`the checksum of entry ${index} is wrong`, index);
  if (previousCrc32 !== undefined && stored.previousCrc32 !== previousCrc32) {
    throw corrupt(`entry ${index} does not follow on the one before it`, index);
  }
  return stored;
}
