/**
 * Raft consensus.
 *
 * Most programs use {@link RaftNode}: create it with a state machine ({@link FSM}), a {@link LogStore}, a {@link StableStore}, a
 * {@link SnapshotStore}, a {@link Transport}, a clock and a random source; then `start`, `propose` and `read`. This package has
 * in-memory versions of the stores and the transport.
 *
 * {@link RawNode} is the algorithm without I/O, timers, promises and clock; the same inputs give the same outputs. Its driver
 *
 * 1. appends {@link bootstrapBatch} first to the log of each founding member of a new cluster, and to no other log;
 * 2. opens the log ({@link LogStore.open}), restores the state machine from the newest snapshot, and creates a `RawNode` of both;
 * 3. calls `tick` at a fixed interval, and only once after a pause;
 * 4. calls `step` for each received message, before a later `tick`;
 * 5. calls `propose`, `proposeConfChange`, `readIndex`, `transferLeadership` on behalf of its program;
 * 6. after any of these calls `ready` until it returns undefined, and processes the result:
 *    - send `messages` immediately, in any order; some may be lost. Send a `snapshot` message with the bytes of the snapshot, and
 *      always report the result by `reportSnapshot`;
 *    - write `append` to the log store, and call `appended` only when it is durable. If the write fails or hangs, discard the node
 *      and never retry;
 *    - apply `apply` to the state machine, then call `applied`;
 *    - read `fetches` from the log store, and pass the entries to `fetched`;
 *    - answer the reads in `readStates` when their index is applied;
 * 7. takes a snapshot of the state machine from time to time, for the `snapshotPoint` of an applied index; when it is durable, calls
 *    `snapshotSaved` and compacts the log store to the returned position;
 * 8. stores and syncs the bytes of a received snapshot before it steps the message;
 * 9. calls `rebuild` if the state machine turns out to be invalid, and lets the leader send a snapshot by `snapshotMessage`, of at
 *    least the index in the status.
 *
 * The operations of 6 may run concurrently. At most one append and one application are in progress at a time; `ready` batches
 * what arrives meanwhile. There are no other rules about order: a message that depends on a write comes out of `ready` after it.
 *
 * @packageDocumentation
 */
export type { ConfChange, ConfChangeStep } from "./conf-change.ts";
export {
  type ConfState,
  decodeConfState,
  emptyConfState,
  encodeConfState,
  isJoint,
  isMember,
  isVoter,
  membersOf,
  sameConf,
} from "./conf-state.ts";
export { bootstrapBatch } from "./core/bootstrap.ts";
export type { LogFetch } from "./core/fetches.ts";
export {
  type RawNodeOptions,
  type RawNodeOptionsInput,
  rawNodeDefaults,
} from "./core/options.ts";
export type { ForwardedOutcome } from "./core/raft.ts";
export { RawNode, type RawNodeState } from "./core/raw-node.ts";
export type { Application, Ready, SoftState } from "./core/ready.ts";
export type { RoleName } from "./core/role.ts";
export type { ReadState } from "./core/server-state.ts";
export type { ProgressStatus, Status } from "./core/status.ts";
export type { ProgressState } from "./core/tracker/progress.ts";
export {
  type Entry,
  type EntryType,
  entrySize,
  type LogIndex,
  type LogPosition,
  MAX_INDEX,
  type NodeId,
  origin,
  type Proposal,
  type Term,
} from "./entry.ts";
export { type ChangeRefusalReason, RaftError, type RaftErrorCode, type RaftErrorOptions } from "./errors.ts";
export type { FSM, FsmSnapshot } from "./fsm.ts";
export {
  type HardState,
  initialHardState,
} from "./hard-state.ts";
export type {
  LogBatch,
  LogState,
  LogStore,
  TermRun,
} from "./log-store.ts";
export { MemoryLogStore } from "./memory/memory-log-store.ts";
export { MemoryNetwork } from "./memory/memory-network.ts";
export { MemorySnapshotStore } from "./memory/memory-snapshot-store.ts";
export { MemoryStableStore } from "./memory/memory-stable-store.ts";
export type * from "./message.ts";
export { ClientSession, type ClientSessionOptions } from "./node/client-session.ts";
export type { Clock, Timer } from "./node/clock.ts";
export type { RaftNodeEvents } from "./node/events.ts";
export { FsmParts } from "./node/fsm-parts.ts";
export type { RaftMetrics } from "./node/metrics.ts";
export { type RaftNodeOptions, raftNodeDefaults } from "./node/options.ts";
export type { Applied } from "./node/pending-proposals.ts";
export { type CallOptions, RaftNode, type RaftNodeConfig, type RaftNodeState } from "./node/raft-node.ts";
export type { RaftNodeDeps } from "./node/raft-node-deps.ts";
export {
  enableSessionExpiry,
  type ResultCodec,
  type SessionOptions,
  type SessionResult,
  withSessions,
} from "./node/sessions.ts";
export { RaftSupervisor, type RaftSupervisorEvents, type RaftSupervisorOptions } from "./node/supervisor.ts";
export { systemClock } from "./node/system-clock.ts";
export type { Random } from "./random.ts";
export type { SnapshotMeta, SnapshotPoint } from "./snapshot.ts";
export type {
  SnapshotSink,
  SnapshotStore,
} from "./snapshot-store.ts";
export type {
  Identity,
  MetPeer,
  StableState,
  StableStore,
} from "./stable-store.ts";
export type { Transport, TransportHandler } from "./transport.ts";
