import { isLongSilence, type PeerHealth } from "./failure-detector.ts";
import type { ClusterState } from "./state/cluster-state.ts";
import type { ClusterCommand } from "./state/command.ts";
import { agreedCommandVersion } from "./state/command-version.ts";
import type { Member } from "./state/member.ts";
import { isBeingRemoved } from "./state/membership.ts";
import { commonCommandVersion } from "./state/version.ts";
import { allowsZoneQuorum } from "./state/zone-coverage.ts";

/** What a leader knows about the members. */
export interface MembershipSituation {
  readonly state: ClusterState;
  /** The leader itself. */
  readonly leaderId: string;
  /** The health of a member by its failure detector; undefined for the leader itself. */
  readonly healthOf: (nodeId: string) => PeerHealth | undefined;
  /**
   * How long a member has been silent, in milliseconds, by a monotonic clock. By default, the wall-clock time since the cluster
   * marked the member as down is used.
   */
  readonly silentMsOf?: ((nodeId: string) => number | undefined) | undefined;
  /** Returns the incarnation that a member currently reports, or undefined if it does not respond. */
  readonly answeringAs: (nodeId: string) => string | undefined;
  /** Members whose log is close enough to the leader's for them to get a share. */
  readonly caughtUp: ReadonlySet<string>;
  /**
   * Whether members may get a share of the ring. In local scope this requires that the brokers run hand-overs, because a new
   * share would otherwise hide the data that its previous owners hold.
   */
  readonly mayActivate: boolean;
  /**
   * In local scope, how long a member may be down, in milliseconds. After that it loses its share, so that its data is copied
   * again, and a ring change that waits for it is aborted. 0 disables both.
   */
  readonly replaceAfterMs: number;
  /** The wall clock, for the command. */
  readonly nowMs: number;
}

/**
 * Returns the next membership command that the leader should propose. In order of priority, it raises the command version, marks
 * a member down, marks one up, gives one its share, or replaces one. The result depends only on the state, so a new leader
 * continues where the last one stopped. O(members).
 */
export function nextMembershipChange(situation: MembershipSituation): ClusterCommand | undefined {
  // This comes first, because the commands below need a version that a new or stored cluster may lack.
  const raised = raise(situation);
  if (raised !== undefined) return raised;
  const members = [...situation.state.members.values()];
  for (const rule of [markDown, markUp, activate, replace]) {
    for (const member of members) {
      const command = rule(member, situation);
      if (command !== undefined) return command;
    }
  }
  return unblock(situation) ?? abortStale(situation) ?? restoreCopies(situation);
}

type Rule = (member: Member, situation: MembershipSituation) => ClusterCommand | undefined;

const markDown: Rule = ({ nodeId, state }, { leaderId, healthOf, nowMs: atMs }) => {
  if (state !== "active" || nodeId === leaderId || healthOf(nodeId) !== "down") return undefined;
  return { kind: "markDown", nodeId, atMs };
};

const markUp: Rule = (
  { nodeId, state, incarnation },
  { state: cluster, leaderId, answeringAs, nowMs: atMs },
) => {
  if (state !== "down" || cluster.removed?.has(incarnation)) return undefined;
  const isBack = nodeId === leaderId || answeringAs(nodeId) === incarnation;
  return isBack ? { kind: "markUp", nodeId, incarnation, atMs } : undefined;
};

const activate: Rule = ({ nodeId, state, incarnation }, situation) => {
  const { answeringAs, caughtUp, leaderId, mayActivate, nowMs: atMs } = situation;
  if (state !== "joining" || !mayActivate || isBeingRemoved(situation.state, nodeId)) return undefined;
  const isReady = nodeId === leaderId || (answeringAs(nodeId) === incarnation && caughtUp.has(nodeId));
  return isReady ? { kind: "activate", nodeId, atMs } : undefined;
};

/**
 * Takes the share of a member that has been down for `replaceAfterMs`, if the others can restore its copies: they are all up, and
 * enough for the replication factor. The member gets a share again when it returns. All other cases are left to operators.
 */
const replace: Rule = ({ nodeId, state, sinceMs }, situation) => {
  const { state: cluster, silentMsOf, replaceAfterMs, nowMs } = situation;
  const downMs = silentMsOf?.(nodeId) ?? nowMs - sinceMs;
  if (state !== "down" || replaceAfterMs === 0 || downMs < replaceAfterMs) return undefined;
  const { scope, ring, change, wishes } = cluster;
  if (scope !== "local" || change !== undefined || wishes.length > 0) return undefined;
  const others = ring.members.filter(({ id }) => id !== nodeId);
  const { replicationFactor } = ring.parameters;
  const isSafe =
    others.length < ring.members.length &&
    others.length >= replicationFactor &&
    replicationFactor > 1 &&
    others.every(({ id }) => isUp(situation, id));
  return isSafe ? { kind: "evict", nodeId, atMs: nowMs } : undefined;
};

function isUp({ state, leaderId, healthOf }: MembershipSituation, nodeId: string): boolean {
  return (
    state.members.get(nodeId)?.state === "active" && (nodeId === leaderId || healthOf(nodeId) === "alive")
  );
}

/** Whether a member is down and about to lose its share, so that a change of the ring need not wait for it. */
function isGivenUp({ state, silentMsOf }: MembershipSituation, nodeId: string): boolean {
  const isSilent = silentMsOf === undefined || isLongSilence(silentMsOf(nodeId));
  return state.members.get(nodeId)?.state === "down" && isSilent && isBeingRemoved(state, nodeId);
}

/**
 * Completes a ring change that would otherwise deadlock: it waits for a dead member to finish copying, while that member's
 * removal is queued behind it. The leader proposes `copied` on the member's behalf. This is safe because no data is deleted
 * without a receipt, and the removal then makes the copies on other members.
 */
function unblock(situation: MembershipSituation): ClusterCommand | undefined {
  const { state, nowMs: atMs } = situation;
  if (state.change === undefined) return undefined;
  const { ring, undrained, uncopied } = state.change;
  const { epoch } = ring;
  // The member that was meant to take over never joined the ring.
  if (ring.members.length === 0) return { kind: "abort", epoch, reason: "no broker would remain", atMs };
  if (undrained.length > 0 || !uncopied.every((id) => isGivenUp(situation, id))) return undefined;
  return { kind: "copied", epoch, nodeId: uncopied[0]!, partitions: 0, bytes: 0, atMs };
}

/** Aborts a change that has waited `replaceAfterMs` for a member that is down, or that evicts a member which is back. */
function abortStale(situation: MembershipSituation): ClusterCommand | undefined {
  const { state, healthOf, silentMsOf, replaceAfterMs, nowMs } = situation;
  const { change } = state;
  const evicted = change !== undefined && "isEviction" in change.wish ? change.wish.nodeId : undefined;
  if (evicted !== undefined && state.members.get(evicted)?.state === "active")
    return { kind: "abort", epoch: change!.ring.epoch, reason: `${evicted} is back`, atMs: nowMs };
  if (change === undefined || replaceAfterMs === 0 || nowMs - change.sinceMs < replaceAfterMs)
    return undefined;
  const isAbsent = (id: string): boolean =>
    healthOf(id) === "down" &&
    (silentMsOf?.(id) ?? replaceAfterMs) >= replaceAfterMs &&
    !isGivenUp(situation, id);
  const absent = [...change.undrained, ...change.uncopied].find(isAbsent);
  if (absent === undefined) return undefined;
  const reason = `${absent} does not answer`;
  return { kind: "abort", epoch: change.ring.epoch, reason, atMs: nowMs };
}

/**
 * Requests the copies or the zone quorum that the ring lacks, once all its members are up. A cluster of two gets its second copy by a hand-over when
 * it leaves command version 1, and that hand-over may have been aborted.
 */
function restoreCopies(situation: MembershipSituation): ClusterCommand | undefined {
  const { state, nowMs: atMs } = situation;
  const { ring, change, parameters } = state;
  if (change !== undefined) return undefined;
  const wanted = Math.min(parameters.replicationFactor, ring.members.length);
  const lacksZoneQuorum = state.zoneQuorum === true && ring.zoneQuorum !== true && allowsZoneQuorum(ring);
  const isDue =
    (ring.parameters.replicationFactor < wanted || lacksZoneQuorum) &&
    ring.members.every(({ id }) => isUp(situation, id));
  // The command names no number, so it cannot undo one that an operator sets at the same moment.
  return isDue ? { kind: "setRing", members: [], atMs } : undefined;
}

/** Raises the agreed command version once all members support a newer one. */
function raise({ state, nowMs: atMs }: MembershipSituation): ClusterCommand | undefined {
  const version = commonCommandVersion(state);
  return version > agreedCommandVersion(state) ? { kind: "raiseCommandVersion", version, atMs } : undefined;
}
