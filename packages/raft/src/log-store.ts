import type { Entry, LogIndex, LogPosition, Term } from "./entry.ts";
import type { HardState } from "./hard-state.ts";

/** Entries from `index` on, up to the next run or the end of the log, have this term. */
export interface TermRun {
  readonly index: LogIndex;
  readonly term: Term;
}

/** The content of a log when it is opened. */
export interface LogState {
  /** The hard state of the last batch; undefined in a new log. */
  readonly hardState: HardState | undefined;
  /** The position before the first entry: that of the last compaction or reset, else index 0 and term 0. */
  readonly base: LogPosition;
  /** Index of the last entry; `base.index` when there is none. */
  readonly lastIndex: LogIndex;
  /** The terms of all entries as ascending runs; empty when there is no entry. */
  readonly terms: readonly TermRun[];
  /** All entries of type `config`, ascending. */
  readonly configs: readonly Entry[];
}

/** The content of one atomic append. */
export interface LogBatch {
  /** Replaces the previous hard state. */
  readonly hardState: HardState;
  /**
   * Set when a snapshot replaces the log: every entry is dropped and the log continues after this position. Applied before
   * `entries`.
   */
  readonly reset: LogPosition | undefined;
  /**
   * Contiguous and ascending; may be empty. The first one is at most one beyond the last entry: entries from its
   * index on are dropped first.
   */
  readonly entries: readonly Entry[];
}

/**
 * A node's log and hard state: term, vote and entries become durable atomically, so that no crash can separate an entry from its
 * term.
 *
 * One node uses a store at a time, and calls `open` first and once. `append`, `compact` and `entries` may run concurrently, but
 * only one `append` and one `compact`.
 *
 * Every method fails with a `RaftError`. After a failed `append` or `compact` the store refuses every write until it is
 * opened again: the content of the disk is unknown then, and another write could hide the damage (a failed fsync is never
 * retried).
 */
export interface LogStore {
  /**
   * Reads and checks everything: contiguous indexes from `base.index + 1`, terms that never decrease, checksums.
   *
   * A batch that a crash interrupted is present completely or not at all.
   *
   * @throws {RaftError} RAFT_LOG_CORRUPT for a gap or a wrong checksum anywhere but in such a batch;
   *   RAFT_STORAGE_LOCKED when another process has the log open; RAFT_STORAGE_UNSUPPORTED when a newer release wrote
   *   it
   */
  open(): Promise<LogState>;

  /**
   * Writes a batch. Resolves only when it is durable, even after a power failure.
   *
   * The store may keep `entries` and their data, and must not change them.
   *
   * @throws {RaftError} RAFT_STORAGE_FAILED when the disk is full or fails; it is unknown then whether the batch is durable
   */
  append(batch: LogBatch): Promise<void>;

  /**
   * Reads entries `from` (inclusive) to `to` (exclusive), in order, as many as fit into `maxBytes` (by `entrySize`) but at
   * least one. The caller requests only durable entries that no append in progress drops, and must not change them.
   *
   * @throws {RaftError} RAFT_LOG_COMPACTED when `from` is at or before the base (it may have moved during the call);
   *   RAFT_LOG_CORRUPT when a checksum is wrong: damaged entries are never returned
   */
  entries(from: LogIndex, to: LogIndex, maxBytes: number): Promise<readonly Entry[]>;

  /**
   * Drops entries up to and including `base.index`, which becomes the base. A position at or before the current base
   * is ignored. After a crash the base is the old or the new one; space may be freed later.
   */
  compact(base: LogPosition): Promise<void>;

  /** Waits for pending operations and closes the log. Further calls fail with RAFT_STOPPED. Idempotent. */
  close(): Promise<void>;
}
