/**
 * Raft consensus.
 *
 * Most programs use {@link RaftNode}: create it with a state machine ({@link FSM}), the three stores of
 * `@mon/raft/storage`, a {@link Transport}, a clock and a random source; then `start`, `propose` and `read`. This package has
 * in-memory versions of the stores and the transport.
 *
 * @packageDocumentation
 */

export type { ConfChange, ConfChangeStep } from "./conf-change.ts";
export type { ConfState } from "./conf-state.ts";
export type { ConfAt } from "./core/conf-history.ts";
export { RawNode } from "./core/raw-node.ts";
export type { RoleName } from "./core/role.ts";
export type { Status } from "./core/status.ts";
export type { Entry, LogIndex, NodeId, Term } from "./entry.ts";
export type { ChangeRefusalReason } from "./errors.ts";
export { RaftError, type RaftErrorCode } from "./errors.ts";
export type { FSM, FsmHistory, FsmSnapshot } from "./fsm.ts";
export { LogImage } from "./memory/log-image.ts";
export { MemoryLogStore } from "./memory/memory-log-store.ts";
export { MemoryNetwork } from "./memory/memory-network.ts";
export { MemorySnapshotStore } from "./memory/memory-snapshot-store.ts";
export { MemoryStableStore } from "./memory/memory-stable-store.ts";
export type { Message, SnapshotMessage } from "./message.ts";
export { ClientSession, type ClientSessionOptions } from "./node/client-session.ts";
export type { Clock, Timer } from "./node/clock.ts";
export type { RaftNodeEvents } from "./node/events.ts";
export { FsmParts } from "./node/fsm-parts.ts";
export type { RaftMetrics } from "./node/metrics.ts";
export type { RaftNodeOptions } from "./node/options.ts";
export type { Applied } from "./node/pending-proposals.ts";
export type { RaftNodeState } from "./node/raft-node.ts";
export { type AddOptions, type CallOptions, RaftNode, type RaftNodeConfig } from "./node/raft-node.ts";
export type { RaftNodeDeps } from "./node/raft-node-deps.ts";
export {
  type ResultCodec,
  type SessionOptions,
  type SessionResult,
  withSessions,
} from "./node/sessions.ts";
export type { RaftSupervisorEvents } from "./node/supervisor.ts";
export { RaftSupervisor, type RaftSupervisorOptions } from "./node/supervisor.ts";
export { systemClock } from "./node/system-clock.ts";
export type { Random } from "./random.ts";
export type { Identity } from "./stable-store.ts";
export type { Peer, Transport, TransportHandler } from "./transport.ts";
