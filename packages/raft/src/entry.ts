/**
 * A log index, from 1; 0 is the position before the first entry. A `number` below 2^53: enough for 285 years at a million entries
 * per second.
 */
export type LogIndex = number;

/** An election term, from 1; 0 is the term before the first election. A `number` below 2^53. */
export type Term = number;

/** The id of a member, unique in its cluster and never reused for another machine or disk. 1 to 128 characters. */
export type NodeId = string;

/**
 * The type of an entry:
 *
 * - `command`: proposed by the program, applied by its state machine;
 * - `noop`: appended by a new leader to find out the commit index (§8);
 * - `config`: a membership, encoded by {@link encodeConfState}; effective as soon as it is in the log.
 */
export type EntryType = "command" | "noop" | "config";

/**
 * A log entry. Immutable, including the bytes of `data`: the log, messages and the state machine share them without copying.
 */
export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly type: EntryType;
  readonly data: Uint8Array;
  /**
   * When the leader appended a command, in milliseconds since the Unix epoch. It is the same on all members, and never below that of
   * an earlier command, so a state machine can expire locks by it. After a leader whose clock was ahead, it stands still until the
   * clock of the next one has caught up.
   *
   * A command that a release before 0.6 has proposed or appended has the proposer's time instead, or 0.
   */
  readonly timestampMs: number;
}

/**
 * An index and the term of its entry; two logs that contain it are equal up to it (§5.3).
 */
export interface LogPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/** A command to append to the log. */
export interface Proposal {
  /** Do not change the bytes after the call. */
  readonly data: Uint8Array;
  /** The timestamp of the entry. In a forwarded proposal, 0 asks the leader's driver to choose it. */
  readonly timestampMs: number;
}

/** The largest index or term. Messages and logs with larger ones are refused with `RAFT_INDEX_OVERFLOW`. */
export const MAX_INDEX: number = Number.MAX_SAFE_INTEGER;

/** The base of a log that was never compacted. */
export const origin: LogPosition = Object.freeze({ index: 0, term: 0 });

/** The size of an entry for limits in bytes: its data and the other fields on the wire. */
export function entrySize(entry: Entry): number {
  return entry.data.byteLength + ENTRY_OVERHEAD_BYTES;
}

/** Added to the data of each entry, so that limits also apply to empty entries. */
export const ENTRY_OVERHEAD_BYTES = 32;
