import type { Entry, LogIndex } from "./entry.ts";

/** A consistent view of the state machine at one index: quick to capture, written in the background. */
export interface FsmSnapshot {
  /** The bytes, in chunks of any size. Must not include entries that are applied meanwhile. */
  chunks(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** Called once, when the snapshot is written or abandoned. */
  release?(): void;
}

/** The commands that a state machine on disk has applied before a restart. */
export interface FsmHistory {
  /** The bytes of the last snapshot, if there is one. They need not be read to their end. */
  readonly snapshot: AsyncIterable<Uint8Array> | undefined;
  /** The commands after that snapshot, up to {@link FSM.appliedIndex}, in batches. */
  readonly commands: AsyncIterable<readonly Entry[]>;
}

/**
 * The replicated state machine. All members apply the same entries in the same order, so its state must depend on nothing else:
 * no clock, no randomness, no iteration order of a hash map.
 *
 * The node calls one method at a time, except {@link FsmSnapshot.chunks}, which runs concurrently.
 */
export interface FSM<Result = unknown> {
  /**
   * Applies committed commands in order. `entries` are all of type `command`; indexes may have gaps, for entries of
   * other types.
   *
   * @returns one result for each entry, which its `propose` call on this node returns. An exception stops the node: return the
   *   refusal of a command as a result
   */
  apply(entries: readonly Entry[]): readonly Result[] | Promise<readonly Result[]>;

  /** Captures the state after the last `apply`. Should be quick: it blocks `apply`. */
  snapshot(): FsmSnapshot | Promise<FsmSnapshot>;

  /**
   * Replaces the state with a snapshot. If the snapshot is corrupt, iterating `chunks` throws, possibly only at the end. So
   * replace the state only after the iteration has finished, or see {@link appliedIndex}.
   */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;

  /**
   * Makes this a state machine on disk. It is called once at the start, and returns the index of the last entry that was applied, or 0.
   * The node continues after it, or restores its last snapshot if that is newer.
   *
   * Store the index atomically with the effects of `apply`, and include it in snapshots. The writes need no sync, as long as a crash loses
   * only the last ones. `restore` first sets the index to 0, durably, and writes that of the snapshot last.
   */
  appliedIndex?(): LogIndex | Promise<LogIndex>;

  /**
   * Only for a wrapper, such as `withSessions`, that keeps state in memory beside a state machine on disk. It is called at the start
   * instead of `restore`, and rebuilds that state without passing anything on.
   */
  recover?(history: FsmHistory): Promise<void>;

  /**
   * A fingerprint of the whole state, equal on members that applied the same entries. When present, members compare
   * it at equal index and report a difference.
   */
  hash?(): string;
}

/** Whether a state machine keeps its state over a restart. */
export function isOnDisk(fsm: Pick<FSM, "appliedIndex">): boolean {
  return typeof fsm.appliedIndex === "function";
}
