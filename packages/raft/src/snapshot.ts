import type { ConfState } from "./conf-state.ts";
import type { LogIndex, Term } from "./entry.ts";

/** The log position and membership of a snapshot of the state machine. */
export interface SnapshotPoint {
  /** The last entry that the snapshot includes. */
  readonly index: LogIndex;
  readonly term: Term;
  /** The membership as of `index`, not the newest one. */
  readonly conf: ConfState;
  /** The index of the entry with `conf`, at most `index`; 0 for the first membership. */
  readonly confIndex: LogIndex;
  /** No command up to `index` has a later timestamp. Absent before the first command, and in snapshots of releases before 0.6. */
  readonly timestampMs?: number;
}

/** A complete snapshot. The store finds its bytes by (`index`, `term`). */
export interface SnapshotMeta extends SnapshotPoint {
  /** Length of the snapshot's bytes. */
  readonly sizeBytes: number;
  /** CRC-32 (as `zlib.crc32` has it) of the snapshot's bytes. */
  readonly crc32: number;
}
