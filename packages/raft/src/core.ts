/**
 * `RawNode` of `@mon/raft` is the algorithm without I/O, timers, promises and clock; the same inputs give the same outputs. Its driver
 *
 * 1. appends {@link bootstrapBatch} first to the log of each founding member of a new cluster, and to no other log;
 * 2. opens the log (`LogStore.open`), restores the state machine from the newest snapshot, and creates a `RawNode` of both;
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

export { decodeConfState, encodeConfState } from "./conf-state.ts";
export { bootstrapBatch } from "./core/bootstrap.ts";
export type { LogFetch } from "./core/fetches.ts";
export type { RawNodeOptionsInput } from "./core/options.ts";
export type { RawNodeState } from "./core/raw-node.ts";
export type { Application, Ready } from "./core/ready.ts";
export type { ReadState } from "./core/server-state.ts";
export type { Proposal } from "./entry.ts";
export type { SnapshotPoint } from "./snapshot.ts";
