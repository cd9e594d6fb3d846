import type { Entry } from "./entry.ts";

/** A consistent view of the state machine at one index: quick to capture, written in the background. */
export interface FsmSnapshot {
  /** The bytes, in chunks of any size. Must not include entries that are applied meanwhile. */
  chunks(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** Called once, when the snapshot is written or abandoned. */
  release?(): void;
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
   * replace the state only after the iteration has finished.
   */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;

  /**
   * A fingerprint of the whole state, equal on members that applied the same entries. When present, members compare
   * it at equal index and report a difference.
   */
  hash?(): string;
}
