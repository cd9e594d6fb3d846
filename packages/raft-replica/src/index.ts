/**
 * A replicated state machine in one call. {@link openReplica} joins `@mon/raft` with its storage and its transport, applies each
 * command exactly once, and manages the membership.
 *
 * @packageDocumentation
 */

export { createCluster } from "./create-cluster.ts";
export type { CommandContext, DiskMachine, Machine, TimedCommand } from "./machine.ts";
export { openReplica } from "./open-replica.ts";
export type { ReplicaOptions } from "./options.ts";
export type { Member, Replica } from "./replica.ts";
