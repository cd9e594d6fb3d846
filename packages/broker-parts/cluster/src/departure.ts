import { type ClusterState, unclearedMembers } from "./state/cluster-state.ts";
import type { ClusterCommand } from "./state/command.ts";
import { isBeingRemoved } from "./state/membership.ts";

/** What is known about a broker that an operator takes out of the cluster. */
export interface DepartureSituation {
  readonly state: ClusterState;
  readonly nodeId: string;
  /** Whether it has a vote in Raft, also in a membership that is joint or not committed yet. */
  readonly isVoter: boolean;
  /** Whether it has been silent for long enough to be considered dead. */
  readonly isSilent: boolean;
}

/** Whether a member without a share must keep running: it still votes, or it is handing over the rest of its data. */
export function isStillNeeded({ state, nodeId, isVoter, isSilent }: DepartureSituation): boolean {
  return isVoter || (!isSilent && unclearedMembers(state).has(nodeId));
}

/** The commands, in order, with which a broker gives up its share and remains a member. */
export function leaveCommands(
  { state, nodeId, isSilent }: DepartureSituation,
  atMs: number,
): ClusterCommand[] {
  const { members, scope, ring, change } = state;
  if (members.get(nodeId)?.state === "left" || isBeingRemoved(state, nodeId)) return [];
  // A dead broker cannot hand over its data. If it is the only one that is down, the others have a copy of all of it.
  const isRestorable =
    scope === "local" &&
    change === undefined &&
    ring.parameters.replicationFactor > 1 &&
    [...members.values()].every((member) => (member.state === "down") === (member.nodeId === nodeId));
  return [{ kind: isSilent && isRestorable && members.has(nodeId) ? "evict" : "leave", nodeId, atMs }];
}

/** How a broker is removed. */
export interface RemovalRequest {
  /** Whether it only loses its share and its data, and may join again with another disk. */
  readonly mayReturn: boolean;
  readonly atMs: number;
}

/**
 * Returns the commands for the next step in removing a broker that is dead or has no share. The caller repeats the request once
 * the member has left. The cluster refuses these commands for a broker that is alive and has a share.
 */
export function removalCommands(
  { state, nodeId, isVoter, isSilent }: DepartureSituation,
  { mayReturn, atMs }: RemovalRequest,
): ClusterCommand[] {
  const removal: ClusterCommand = { kind: mayReturn ? "evict" : "expel", nodeId, atMs };
  // The failure detector marks at most a third of the members as down, so an operator's request marks the member itself.
  const markDown: ClusterCommand = { kind: "markDown", nodeId, atMs };
  switch (state.members.get(nodeId)?.state) {
    case "joining":
      // The others refuse a removed broker, so it must give up its vote first.
      return mayReturn || isVoter ? [{ kind: "leave", nodeId, atMs }] : [removal];
    case "left":
      if (!mayReturn && !isVoter) return [removal];
      return mayReturn || isSilent ? clearCommands(state, nodeId, atMs) : [];
    case "leaving":
      return isSilent ? [cancelLeave(state, nodeId, atMs), markDown, removal] : [removal];
    case "active":
      return isSilent ? [markDown, removal] : [removal];
    default:
      return [removal];
  }
}

/** Proposes `cleared` on behalf of a member whose disk is gone, for every past ring that still waits for it. */
function clearCommands({ past }: ClusterState, nodeId: string, atMs: number): ClusterCommand[] {
  return past
    .filter(({ uncleared }) => uncleared.includes(nodeId))
    .map(({ ring }) => ({ kind: "cleared", epoch: ring.epoch, nodeId, atMs }));
}

function cancelLeave({ change }: ClusterState, nodeId: string, atMs: number): ClusterCommand {
  if (change?.wish.kind !== "remove" || change.wish.nodeId !== nodeId)
    return { kind: "return", nodeId, atMs };
  return { kind: "abort", epoch: change.ring.epoch, reason: `${nodeId} does not answer`, atMs };
}
