/**
 * Interfaces of a node's storage, and the types for their implementations. `@mon/raft/conformance` has tests for them.
 *
 * @packageDocumentation
 */
export {
  type ConfState,
  decodeConfState,
  emptyConfState,
  encodeConfState,
  isMember,
  isVoter,
} from "./conf-state.ts";
export {
  type Entry,
  type EntryType,
  entrySize,
  type LogIndex,
  type LogPosition,
  MAX_INDEX,
  type NodeId,
  origin,
  type Term,
} from "./entry.ts";
export { RaftError, type RaftErrorCode, type RaftErrorOptions } from "./errors.ts";
export { type HardState, initialHardState } from "./hard-state.ts";
export type { LogBatch, LogState, LogStore, TermRun } from "./log-store.ts";
export type { SnapshotMeta, SnapshotPoint } from "./snapshot.ts";
export type { SnapshotSink, SnapshotStore } from "./snapshot-store.ts";
export type { Identity, MetPeer, StableState, StableStore } from "./stable-store.ts";
