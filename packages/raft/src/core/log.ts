import type { ConfState } from "../conf-state.ts";
import type { Entry, LogIndex, LogPosition, Term } from "../entry.ts";
import { invariant, RaftError } from "../errors.ts";
import type { LogState } from "../log-store.ts";
import type { SnapshotPoint } from "../snapshot.ts";
import { type ConfAt, ConfHistory } from "./conf-history.ts";
import { LogTail } from "./log-tail.ts";
import { TermRuns } from "./term-runs.ts";

/** The initial state of a {@link RaftLog}. */
export interface RaftLogOptions {
  readonly state: LogState;
  /** The membership at the log's base. */
  readonly base: ConfAt;
  readonly applied: LogIndex;
  readonly maxCachedBytes: number;
  /** See {@link RaftLog.timestampMs}. Default 0. */
  readonly timestampMs?: number;
}

/**
 * The core's view of the log: all terms and memberships, the newest entries, and the durable, committed and applied index.
 *
 *     base          applied      applying     stable    writing    last
 *      │ compacted ▏   │            │            │          │        │
 *      └───────────────┴────────────┴────────────┴──────────┴────────┘
 *                            committed is somewhere from applied to last
 *
 * Invariants: base ≤ applied ≤ committed ≤ last, applied ≤ stable ≤ last. One exception: while a snapshot that
 * replaced the log is being restored, applied is before base.
 */
export class RaftLog {
  readonly #terms: TermRuns;
  readonly #confs: ConfHistory;
  readonly #tail: LogTail;
  #committed: LogIndex;
  #applied: LogIndex;
  #stable: LogIndex;
  /** The last index of the current append; lowered when entries are overwritten meanwhile. */
  #writing: LogIndex;
  /** The position of a reset, until its append is durable. */
  #reset: LogPosition | undefined;
  #resetWriting = false;
  #timestampMs: number;

  constructor({ state, base, applied, maxCachedBytes, timestampMs = 0 }: RaftLogOptions) {
    this.#timestampMs = timestampMs;
    this.#terms = new TermRuns(state.base, state.lastIndex, state.terms);
    this.#confs = new ConfHistory(base, state.configs);
    this.#tail = new LogTail(state.lastIndex + 1, maxCachedBytes);
    this.#applied = applied;
    this.#committed = Math.max(
      state.hardState?.commit ?? 0,
      state.base.index,
      // Every membership but the newest is committed; see `push`.
      state.configs.at(-2)?.index ?? 0,
    );
    if (this.#committed > state.lastIndex) {
      throw new RaftError(
        "RAFT_LOG_CORRUPT",
        `the log ends at ${state.lastIndex}, before its commit index ${this.#committed}`,
        { index: state.lastIndex + 1 },
      );
    }
    this.#stable = state.lastIndex;
    this.#writing = state.lastIndex;
  }

  /** The position before the first entry. */
  get base(): LogPosition {
    return this.#terms.base;
  }

  get last(): LogPosition {
    return this.#terms.last;
  }

  get lastIndex(): LogIndex {
    return this.#terms.lastIndex;
  }

  get lastTerm(): Term {
    return this.#terms.lastTerm;
  }

  /** The commit index. */
  get committed(): LogIndex {
    return this.#committed;
  }

  /** The last index that the state machine has applied. */
  get applied(): LogIndex {
    return this.#applied;
  }

  /** The last durable index on this node. */
  get stable(): LogIndex {
    return this.#stable;
  }

  /** No command in the log or before its base has a later timestamp. */
  get timestampMs(): number {
    return this.#timestampMs;
  }

  /** Whether there is something to write. */
  get dirty(): boolean {
    return this.#stable < this.lastIndex || this.#reset !== undefined;
  }

  /** Whether a snapshot has reset the log, and the append of that is not durable yet. */
  get resetPending(): boolean {
    return this.#reset !== undefined;
  }

  /** Bytes of entries in memory. */
  get cachedBytes(): number {
    return this.#tail.bytes;
  }

  /** The current membership: that of the newest `config` entry. */
  get conf(): ConfAt {
    return this.#confs.latest;
  }

  /** The newest membership that is known to be committed. */
  get committedConf(): ConfState {
    return this.#confs.at(this.#committed).conf;
  }

  /** The membership as of `index`, which is in the log or its base. */
  confAt(index: LogIndex): ConfAt {
    return this.#confs.at(index);
  }

  /** The term at `index`; undefined when it is compacted or missing. */
  term(index: LogIndex): Term | undefined {
    return this.#terms.at(index);
  }

  /** Whether the log contains this position. */
  has({ index, term }: LogPosition): boolean {
    return this.#terms.at(index) === term;
  }

  /** Whether a log that ends at `last` is at least as up to date as this one (§5.4.1). */
  isUpToDate(last: LogPosition): boolean {
    return last.term > this.lastTerm || (last.term === this.lastTerm && last.index >= this.lastIndex);
  }

  /** See {@link TermRuns.lastAtMost}. */
  lastAtMost(index: LogIndex, term: Term): LogPosition {
    return this.#terms.lastAtMost(index, term);
  }

  /** Appends an entry. */
  push(entry: Entry): void {
    invariant(entry.index === this.lastIndex + 1, `expected entry ${this.lastIndex + 1}, got ${entry.index}`);
    invariant(entry.term >= this.lastTerm, `expected term ≥ ${this.lastTerm}, got ${entry.term}`);
    if (entry.type === "config") {
      // A leader changes the membership only after the commit of the previous change, so that one is committed.
      this.commitTo(this.conf.index);
      this.#confs.push(entry);
    }
    if (entry.type === "command" && entry.timestampMs > this.#timestampMs) {
      this.#timestampMs = entry.timestampMs;
    }
    this.#terms.push(entry.term);
    this.#tail.push(entry);
  }

  /**
   * Merges entries that follow an existing position: skips equal ones, and replaces its own from the first difference on (§5.3).
   * Never drops equal entries, so a late message is harmless.
   *
   * @throws {RaftError} RAFT_INVARIANT when a committed entry differs
   */
  merge(entries: readonly Entry[]): void {
    let at = 0;
    while (at < entries.length && this.#terms.at(entries[at]!.index) === entries[at]!.term) {
      at++;
    }
    if (at === entries.length) {
      return;
    }
    const { index } = entries[at]!;
    if (index <= this.lastIndex) {
      invariant(
        index > this.#committed,
        `entry ${index} conflicts with the log, which is committed up to ${this.#committed}`,
      );
      this.#truncate(index);
    }
    for (; at < entries.length; at++) {
      this.push(entries[at]!);
    }
  }

  /** Raises the commit index. */
  commitTo(index: LogIndex): void {
    if (index > this.#committed) {
      invariant(index <= this.lastIndex, `cannot commit entry ${index}: the log ends at ${this.lastIndex}`);
      this.#committed = index;
    }
  }

  /** Entries from memory, by {@link LogTail.slice}; undefined when they must be read from the store. */
  cached(from: LogIndex, to: LogIndex, maxBytes: number): Entry[] | undefined {
    return this.#tail.slice(from, to, maxBytes);
  }

  /** Records the start of a write of everything pending. */
  beginWrite(): { reset: LogPosition | undefined; entries: readonly Entry[] } {
    const entries = this.#tail.slice(this.#stable + 1, this.lastIndex + 1, Number.POSITIVE_INFINITY);
    invariant(
      entries !== undefined,
      `the entries from ${this.#stable + 1} on are neither durable nor in memory`,
    );
    this.#writing = this.lastIndex;
    this.#resetWriting = this.#reset !== undefined;
    return { reset: this.#reset, entries };
  }

  /**
   * Records that the write is durable. Entries that were overwritten meanwhile do not count, because truncation lowered
   * `#writing`. With only one write at a time, comparing indexes is enough and terms need not be checked.
   */
  endWrite(): void {
    this.#stable = Math.max(this.#stable, this.#writing);
    if (this.#resetWriting) {
      this.#reset = undefined;
      this.#resetWriting = false;
    }
    this.#tail.evict(this.#stable);
  }

  /** Records that the state machine has applied everything up to `index`. */
  appliedTo(index: LogIndex): void {
    invariant(
      index >= this.#applied && index <= this.#committed,
      `cannot mark entry ${index} as applied: ${this.#applied} is applied and ${this.#committed} is committed`,
    );
    this.#applied = index;
  }

  /** Compacts entries up to `index`, which are durable and applied. */
  compact(index: LogIndex): void {
    if (index <= this.base.index) {
      return;
    }
    invariant(
      index <= this.#applied && index <= this.#stable,
      `cannot compact up to entry ${index}: only ${Math.min(this.#applied, this.#stable)} is both applied and durable`,
    );
    this.#confs.compact(index);
    this.#terms.compact(index);
    this.#tail.compact(index);
  }

  /** Replaces the complete log by a snapshot, because later entries may conflict (§7). */
  reset({ index, term, conf, confIndex, timestampMs = 0 }: SnapshotPoint): void {
    this.#timestampMs = Math.max(this.#timestampMs, timestampMs);
    this.#terms.reset({ index, term });
    this.#tail.reset(index + 1);
    this.#confs.reset({ index: confIndex, conf });
    this.#committed = index;
    this.#stable = index;
    this.#writing = index;
    this.#reset = { index, term };
    this.#resetWriting = false;
  }

  #truncate(index: LogIndex): void {
    this.#terms.truncate(index);
    this.#confs.truncate(index);
    this.#tail.truncate(index);
    this.#stable = Math.min(this.#stable, index - 1);
    this.#writing = Math.min(this.#writing, index - 1);
  }
}
