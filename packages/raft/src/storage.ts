/**
 * Interfaces of a node's storage, and the types for their implementations. `@mon/raft/conformance` has tests for them.
 *
 * @packageDocumentation
 */

export type { LogPosition } from "./entry.ts";
export { entrySize } from "./entry.ts";
export type { HardState } from "./hard-state.ts";
export type { LogBatch, LogState, LogStore, TermRun } from "./log-store.ts";
export type { SnapshotMeta } from "./snapshot.ts";
export type { SnapshotSink, SnapshotStore } from "./snapshot-store.ts";
export type { MetPeer, StableState, StableStore } from "./stable-store.ts";
