import type { FsmSnapshot, LogIndex } from "@mon/raft";

/** What a state machine may use beside a command and its own state. It is the same on all replicas. */
export interface CommandContext {
  /** The leader's time, in milliseconds since the Unix epoch. It never goes back. */
  readonly timestampMs: number;
}

/**
 * A state machine in memory. It must be in its initial state when the replica opens, and must depend on nothing but its commands: no
 * clock, no randomness and no I/O.
 *
 * Commands and items are JSON values, which may contain a `bigint`, or they are a `Uint8Array`.
 */
export interface Machine<Command, Result, Item = unknown> {
  /**
   * Applies a command synchronously. `execute` returns the result, which may be any value, or rejects with the error that is thrown here.
   * Changes before such an error stay.
   */
  apply(command: Command, context: CommandContext): Result;
  /** Returns the state as items, such as the entries of a `Map`. They are encoded at once, which blocks the process meanwhile. */
  snapshot(): Iterable<Item>;
  /** Replaces the whole state by the items of a snapshot. */
  restore(items: Item[]): void;
  /** Returns a fingerprint of the state. Replicas compare it, and one that differs from the majority is rebuilt. */
  hash?(): string;
}

/** A command in a batch. */
export interface TimedCommand<Command> extends CommandContext {
  readonly command: Command;
}

/** A state machine that keeps its state over a restart, and streams its snapshots. An error of any method but `snapshot` stops the replica. */
export interface DiskMachine<Command, Result> {
  /** Returns the `index` that was stored last, or 0 if there is none. */
  appliedIndex(): LogIndex | Promise<LogIndex>;
  /**
   * Applies commands in order, and stores `index` atomically with their effects. The write needs no sync, as long as a crash loses only
   * the last writes.
   *
   * @returns one result for each command
   */
  applyBatch(commands: readonly TimedCommand<Command>[], index: LogIndex): Promise<readonly Result[]>;
  /** Captures the state with its index. The chunks are read while further commands are applied, and must not include those. */
  snapshot(): FsmSnapshot | Promise<FsmSnapshot>;
  /**
   * Replaces the state by the bytes of a snapshot, which may arrive in other chunks. Delete the stored index first, durably, and write that
   * of the snapshot last. The replica then repeats a restore that was interrupted.
   */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** See {@link Machine.hash}. */
  hash?(): string;
}
