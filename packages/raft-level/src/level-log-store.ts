import { type Entry, RaftError } from "@mon/raft";
import { type LogIndex, MAX_INDEX } from "@mon/raft/internal";
import type { HardState, LogBatch, LogPosition, LogState, LogStore } from "@mon/raft/storage";
import { entrySize } from "@mon/raft/storage";
import type { Database } from "./database.ts";
import { encodeEntries } from "./entry-record.ts";
import { corrupt, invariant, stopped } from "./failure.ts";
import type { ChainPosition, Head } from "./head.ts";
import { entryKey } from "./key.ts";
import type { Lease } from "./lease.ts";
import { decodeStored, scanLog } from "./log-scan.ts";

/** Counters of a log since it was opened. */
export interface LogStats {
  /** Entries read while opening, including compacted ones that had not been deleted before a crash. */
  readonly openedEntries: number;
  /** Bytes of LevelDB's files that were verified before LevelDB opened them. */
  readonly openedFileBytes: number;
  /** Bytes of an incomplete last batch, which was dropped. */
  readonly tornBytes: number;
  /** Entries that were appended. */
  readonly appendedEntries: number;
  /** Entries that were read after opening. */
  readonly readEntries: number;
  /** Compacted entries whose keys have been deleted. */
  readonly sweptEntries: number;
}

/** Keys deleted per batch in the background sweep after a compaction. It is small enough not to delay appends. */
const sweepKeys = 2_048;

/**
 * The log and hard state of a node in LevelDB; see {@link LogStore} for the contract.
 *
 * An append is one synced batch: hard state, truncation, entries, and the head with their checksum. `compact` moves the base in
 * one synced batch too; the keys before it are deleted gradually, at the latest at the next open.
 *
 * Opening reads every entry once. An append costs O(its entries), a truncation or a reset also O(entries dropped).
 */
export class LevelLogStore implements LogStore {
  readonly #lease: Lease;
  readonly #maxEntryBytes: number;
  #database: Database | undefined;
  /** The lowest index that may still have a key; changed only within a batch, so never concurrently. */
  #floor = 1;
  #sweeping: Promise<void> | undefined;
  readonly #reads = new Set<Promise<unknown>>();
  #openedEntries = 0;
  #appendedEntries = 0;
  #readEntries = 0;
  #sweptEntries = 0;

  constructor(lease: Lease, maxEntryBytes: number) {
    this.#lease = lease;
    this.#maxEntryBytes = maxEntryBytes;
  }

  /** Counts since {@link open}. */
  get stats(): LogStats {
    return {
      openedEntries: this.#openedEntries,
      openedFileBytes: this.#database?.examination.bytes ?? 0,
      tornBytes: this.#database?.examination.tornBytes ?? 0,
      appendedEntries: this.#appendedEntries,
      readEntries: this.#readEntries,
      sweptEntries: this.#sweptEntries,
    };
  }

  async open(): Promise<LogState> {
    const database = await this.#lease.database();
    const scan = await scanLog(database, database.head);
    this.#openedEntries = scan.entriesRead;
    this.#floor = scan.floor;
    this.#database = database;
    this.#sweep(database);
    return scan.state;
  }

  async append({ hardState, reset, entries }: LogBatch): Promise<void> {
    const database = this.#opened();
    await database.commit(async (head, batch) => {
      const base = reset === undefined ? head.base : { ...reset, crc32: 0 };
      const before = reset === undefined ? await positionBefore(database, head, entries[0]) : base;
      assertHardState(hardState, head.hardState);
      this.#assertEntries(before, entries);
      const { records, last } = encodeEntries(before, entries);
      invariant(
        hardState.commit <= last.index && hardState.term >= last.term,
        () =>
          `the hard state (commit ${hardState.commit}, term ${hardState.term}) does not fit a log that ends at entry ${last.index} of term ${last.term}`,
      );
      // Delete old entries beyond the new end, which would otherwise look like part of the log.
      const dropFrom = reset === undefined ? last.index + 1 : this.#floor;
      for (let index = dropFrom; index <= head.last.index; index++) batch.del(entryKey(index));
      for (const { key, value } of records) batch.put(key, value);
      if (reset !== undefined) this.#floor = reset.index + 1;
      return { ...head, base, last, hardState };
    });
    this.#appendedEntries += entries.length;
  }

  #assertEntries(before: LogPosition, entries: readonly Entry[]): void {
    let { index, term } = before;
    for (const entry of entries) {
      invariant(
        entry.index === index + 1 && entry.term >= term,
        () => `entry ${entry.index} of term ${entry.term} cannot follow entry ${index} of term ${term}`,
        entry.index,
      );
      invariant(
        entry.index <= MAX_INDEX && Number.isSafeInteger(entry.term),
        () => `the index or term of entry ${entry.index} of term ${entry.term} is not a safe integer`,
        entry.index,
      );
      if (entry.data.length > this.#maxEntryBytes) {
        throw new RaftError(
          "RAFT_PROPOSAL_TOO_LARGE",
          `expected at most ${this.#maxEntryBytes} bytes of data, got ${entry.data.length}`,
          { index: entry.index },
        );
      }
      ({ index, term } = entry);
    }
  }

  async entries(from: LogIndex, to: LogIndex, maxBytes: number): Promise<readonly Entry[]> {
    const database = this.#opened();
    const reading = this.#read(database, from, to, maxBytes);
    this.#reads.add(reading);
    try {
      return await reading;
    } finally {
      this.#reads.delete(reading);
    }
  }

  async #read(database: Database, from: LogIndex, to: LogIndex, maxBytes: number): Promise<Entry[]> {
    const { base, last } = database.head;
    if (from <= base.index) throw compacted(base.index, from);
    const end = Math.min(to, last.index + 1);
    const found: Entry[] = [];
    if (from >= end) return found;
    let bytes = 0;
    let previousCrc32: number | undefined;
    for await (const chunk of database.scan({ gte: entryKey(from), lt: entryKey(end) }, { maxBytes })) {
      for (const [key, value] of chunk) {
        const stored = decodeStored(from + found.length, key, value, previousCrc32);
        this.#readEntries++;
        bytes += entrySize(stored.entry);
        if (bytes > maxBytes && found.length > 0) return found;
        found.push(stored.entry);
        previousCrc32 = stored.crc32;
      }
    }
    if (from + found.length === end) return found;
    if (from <= database.head.base.index) throw compacted(database.head.base.index, from);
    throw corrupt(`entry ${from + found.length} is missing`, from + found.length);
  }

  async compact(base: LogPosition): Promise<void> {
    const database = this.#opened();
    if (base.index <= database.head.base.index) return;
    await database.commit(async (head) => {
      // There may have been a reset meanwhile.
      if (base.index <= head.base.index) return head;
      invariant(
        base.index <= head.last.index,
        () => `cannot compact up to entry ${base.index}: the log ends at ${head.last.index}`,
        base.index,
      );
      const found =
        base.index === head.last.index ? head.last : await positionAt(database, head.base, base.index);
      invariant(
        found.term === base.term,
        () =>
          `cannot compact up to entry ${base.index} of term ${base.term}: the log has it with term ${found.term}`,
        base.index,
      );
      return { ...head, base: found };
    });
    this.#sweep(database);
  }

  /** Starts deleting the keys up to the base in the background, unless a sweep is already running. */
  #sweep(database: Database): void {
    this.#sweeping ??= this.#sweepAll(database).finally(() => {
      this.#sweeping = undefined;
    });
  }

  async #sweepAll(database: Database): Promise<void> {
    while (this.#floor <= database.head.base.index && !this.#lease.isClosed) {
      let deleted = 0;
      const swept = await database
        .commit((head, batch) => {
          // After a reset there is nothing to delete.
          const floor = Math.max(this.#floor, Math.min(this.#floor + sweepKeys, head.base.index + 1));
          for (let index = this.#floor; index < floor; index++) batch.del(entryKey(index));
          deleted = floor - this.#floor;
          this.#floor = floor;
          return head;
        })
        .then(() => database.reclaim({ gte: entryKey(0), lt: entryKey(this.#floor) }))
        // A failure has disabled the database, so the next append reports it.
        .then(
          () => true,
          () => false,
        );
      if (!swept) return;
      this.#sweptEntries += deleted;
    }
  }

  async close(): Promise<void> {
    await this.#lease.end(async () => {
      await this.#sweeping;
      await Promise.allSettled(this.#reads);
    });
    this.#database = undefined;
  }

  #opened(): Database {
    if (this.#database === undefined || this.#lease.isClosed) throw stopped();
    return this.#database;
  }
}

/** Returns the chain position just before `entry`, or the end of the log if there is no entry. `entry` must not leave a gap. */
async function positionBefore(
  database: Database,
  { base, last }: Head,
  entry: Entry | undefined,
): Promise<ChainPosition> {
  if (entry === undefined || entry.index === last.index + 1) return last;
  invariant(
    entry.index > base.index && entry.index <= last.index,
    () => `expected an entry from ${base.index + 1} to ${last.index + 1}, got ${entry.index}`,
    entry.index,
  );
  return await positionAt(database, base, entry.index - 1);
}

/** Returns the chain position at `index`, which must not be below the base. */
async function positionAt(database: Database, base: ChainPosition, index: LogIndex): Promise<ChainPosition> {
  if (index === base.index) return base;
  const key = entryKey(index);
  const value = await database.get(key);
  if (value === undefined) throw corrupt(`entry ${index} is missing`, index);
  const { entry, crc32 } = decodeStored(index, key, value);
  return { index, term: entry.term, crc32 };
}

function assertHardState(next: HardState, before: HardState | undefined): void {
  invariant(
    Number.isSafeInteger(next.term) && Number.isSafeInteger(next.commit) && next.commit >= 0,
    () => `term ${next.term} or commit index ${next.commit} is not a valid integer`,
  );
  if (before === undefined) return;
  invariant(
    next.term > before.term ||
      (next.term === before.term && (before.votedFor === undefined || next.votedFor === before.votedFor)),
    () =>
      `term ${next.term} with vote ${next.votedFor} would take back term ${before.term} with vote ${before.votedFor}`,
  );
}

function compacted(base: LogIndex, from: LogIndex): RaftError {
  return new RaftError("RAFT_LOG_COMPACTED", `entry ${from} is compacted: the log begins after ${base}`, {
    index: from,
  });
}
