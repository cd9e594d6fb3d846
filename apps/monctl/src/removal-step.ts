import { isLongSilence } from "@mon/cluster";
import {
  type ClusterMember,
  type GetRaftStatusResponse,
  type GetRingResponse,
  type ListMembersResponse,
  MemberState,
  PeerHealth,
} from "@mon/proto";
import { areInCoveredZone } from "./zone-quorum.ts";

/** The state of the cluster, and of the broker that is being removed. */
export interface RemovalSituation {
  readonly nodeId: string;
  readonly member: ClusterMember;
  readonly members: ListMembersResponse;
  readonly ring: GetRingResponse;
  readonly raft: GetRaftStatusResponse;
  /** Whether the broker is considered dead. */
  readonly isDead: boolean;
  /** Whether the broker only gives up its share, and will rejoin with a new disk. */
  readonly mayReturn: boolean;
}

/** What comes next: a request, a wait, or nothing because the broker is ready for its new disk. */
export type RemovalStep =
  | { readonly kind: "leave" | "remove" | "done" }
  | {
      readonly kind: "wait";
      readonly reason: string;
      /** Other brokers that must be started, replaced or removed before the removal can continue. */
      readonly blockers: readonly string[];
    };

/** The next step of a removal or a replacement. It depends only on the cluster's state, so an interrupted command can continue. */
export function nextRemovalStep(situation: RemovalSituation): RemovalStep {
  const { nodeId, member, ring, raft, isDead, mayReturn } = situation;
  const wait = (reason: string): RemovalStep => ({ kind: "wait", reason, blockers: blockersOf(situation) });
  const copying = `brokers that have yet to copy data: ${ring.uncopied.length}`;
  const hasShare = isOnRing(nodeId, ring);
  const isUncleared = ring.uncleared.includes(nodeId);
  const handingOver = "hands over the rest of its data";
  const voting = "keeps its vote until the other brokers can do without it";
  switch (member.state) {
    case MemberState.ACTIVE:
      if (isDead) return { kind: "remove" };
      return isAlive(member) ? { kind: "leave" } : wait("does not answer; waiting until it counts as down");
    case MemberState.LEAVING:
      if (isDead && (hasShare || isUncleared)) return { kind: "remove" };
      if (hasShare) return wait(`hands over its share; ${copying}`);
      return wait(isUncleared ? handingOver : voting);
    case MemberState.DOWN:
      if (isLosingShare(nodeId, ring)) return wait(`its copies are made again; ${copying}`);
      return isDead ? { kind: "remove" } : wait("answers again; waiting until it is active");
    case MemberState.LEFT:
      // The stored state may have a member that left while it was still needed.
      if (raft.voters.includes(nodeId)) return wait(voting);
      if (isUncleared) return isDead ? { kind: "remove" } : wait(handingOver);
      return { kind: mayReturn ? "done" : "remove" };
    default:
      // A joining member has no share, but it is in Raft and may vote.
      return { kind: mayReturn || raft.voters.includes(nodeId) ? "leave" : "remove" };
  }
}

/** Describes the data that removing a dead broker may lose; undefined if other brokers have all of its reports. */
export function lossOf({ nodeId, members, ring, member }: RemovalSituation): string | undefined {
  if (members.isStoreShared || member.state === MemberState.JOINING) return undefined;
  const others = deadOthers(nodeId, members).filter(({ state }) => state !== MemberState.JOINING);
  if (areInCoveredZone(ring, [member, ...others])) return undefined;
  if (member.state === MemberState.LEFT || (member.state === MemberState.LEAVING && !isOnRing(nodeId, ring)))
    return ring.uncleared.includes(nodeId)
      ? `${nodeId} does not answer, and may hold reports that no other broker has: they are lost with it`
      : undefined;
  if ((ring.ring?.parameters?.replicationFactor ?? 1) < 2)
    return `${nodeId} is down and has the only copy of its reports: they are lost with it`;
  if (others.length === 0) return undefined;
  const names = others.map(idOf).join(", ");
  return `${names} is down, too: reports that only ${nodeId} and ${names} have are lost if ${names} does not come back`;
}

/**
 * Whether a member has not responded to the queried broker for a long time. It uses `silentMs` if available, because at most a
 * third of the members are given the health `down`.
 */
export function isDead({ health, silentMs }: ClusterMember): boolean {
  return silentMs === undefined ? health === PeerHealth.DOWN : isLongSilence(Number(silentMs));
}

/** Whether a member responds to the queried broker, or is that broker. */
export function isAlive({ health }: ClusterMember): boolean {
  return health === PeerHealth.ALIVE || health === PeerHealth.UNSPECIFIED;
}

function blockersOf({ nodeId, members, ring }: RemovalSituation): string[] {
  return deadOthers(nodeId, members)
    .filter((other) => other.state !== MemberState.DOWN || !isLosingShare(idOf(other), ring))
    .map(idOf);
}

function deadOthers(nodeId: string, { members }: ListMembersResponse): ClusterMember[] {
  return members.filter(
    (other) => idOf(other) !== nodeId && other.state !== MemberState.LEFT && isDead(other),
  );
}

/** Whether the broker has a share of the current ring, or is about to get one. */
function isOnRing(nodeId: string, { ring, pending, waiting }: GetRingResponse): boolean {
  const members = [...(ring?.members ?? []), ...(pending?.members ?? [])];
  return members.some((member) => member.nodeId === nodeId) || waiting.includes(`add ${nodeId}`);
}

/** Whether a change of the ring without the broker is pending or queued. */
function isLosingShare(nodeId: string, { pending, waiting }: GetRingResponse): boolean {
  const isPending = pending?.members.every((other) => other.nodeId !== nodeId) ?? false;
  // A member whose share is still queued is not in the pending ring either.
  if (isPending && waiting.includes(`add ${nodeId}`)) return false;
  return isPending || waiting.includes(`remove ${nodeId}`);
}

function idOf({ facts }: ClusterMember): string {
  return facts?.nodeId ?? "";
}
