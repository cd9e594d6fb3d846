import { isLongSilence, type PeerHealth } from "./failure-detector.ts";
import type { ClusterState } from "./state/cluster-state.ts";
import type { ClusterCommand } from "./state/command.ts";
import { agreedCommandVersion } from "./state/command-version.ts";
import type { Member } from "./state/member.ts";
import { isBeingRemoved } from "./state/membership.ts";
import { commonCommandVersion } from "./state/version.ts";

/** What a leader knows about the members. */
export interface MembershipSituation {
  readonly state: ClusterState;
  /** The leader itself. */
  readonly leaderId: string;
  /** The health of a member by its failure detector; undefined for the leader itself. */
  readonly healthOf: (nodeId: string) => PeerHealth | undefined;
  /**
   * For how long a member has not answered, in milliseconds, by a monotonic clock. Without it the wall clock counts, from when the
   * cluster agreed that the member is down.
   */
  readonly silentMsOf?: ((nodeId: string) => number | undefined) | undefined;
  /** The incarnation of a member that answers now; undefined for one that does not. */
  readonly answeringAs: (nodeId: string) => string | undefined;
  /** Members whose log is close enough to the leader's for them to get a share. */
  readonly caughtUp: ReadonlySet<string>;
  /**
   * Whether members may get a share. In local scope that takes brokers that hand data over; without them a share would
   * hide what others hold.
   */
  readonly mayActivate: boolean;
  /**
   * In local scope: after how long a member that is down loses its share, so that its data is copied again, and a change that waits
   * for one is aborted; in milliseconds. 0 for never.
   */
  readonly replaceAfterMs: number;
  /** The wall clock, for the command. */
  readonly nowMs: number;
}

/**
 * The next command that a leader should propose about the members: first that all know newer commands, then that a member is down, is
 * back, gets its share, or is replaced. It depends only on the state, so a new leader continues where the last one stopped.
 * O(members).
 */
export function nextMembershipChange(situation: MembershipSituation): ClusterCommand | undefined {
  // The rules below depend on it.
  const raised = raise(situation);
  if (raised !== undefined) return raised;
  const members = [...situation.state.members.values()];
  for (const way of [fall, rise, share, replace]) {
    for (const member of members) {
      const command = way(member, situation);
      if (command !== undefined) return command;
    }
  }
  return unblock(situation) ?? abortStale(situation);
}

type Way = (member: Member, situation: MembershipSituation) => ClusterCommand | undefined;

const fall: Way = ({ nodeId, state }, { leaderId, healthOf, nowMs: atMs }) => {
  if (state !== "active" || nodeId === leaderId || healthOf(nodeId) !== "down") return undefined;
  return { kind: "markDown", nodeId, atMs };
};

const rise: Way = (
  { nodeId, state, incarnation },
  { state: cluster, leaderId, answeringAs, nowMs: atMs },
) => {
  if (state !== "down" || cluster.removed?.has(incarnation)) return undefined;
  const isBack = nodeId === leaderId || answeringAs(nodeId) === incarnation;
  return isBack ? { kind: "markUp", nodeId, incarnation, atMs } : undefined;
};

const share: Way = ({ nodeId, state, incarnation }, situation) => {
  const { answeringAs, caughtUp, leaderId, mayActivate, nowMs: atMs } = situation;
  if (state !== "joining" || !mayActivate || isBeingRemoved(situation.state, nodeId)) return undefined;
  const isReady = nodeId === leaderId || (answeringAs(nodeId) === incarnation && caughtUp.has(nodeId));
  return isReady ? { kind: "activate", nodeId, atMs } : undefined;
};

/**
 * A member that is down for long loses its share where the others can restore its copies: all of them are up, and they are enough for
 * as many copies. It gets a share again when it returns. In all other cases operators decide.
 */
const replace: Way = (
  { nodeId, state, sinceMs },
  { state: cluster, healthOf, silentMsOf, leaderId, replaceAfterMs, nowMs },
) => {
  const downMs = silentMsOf?.(nodeId) ?? nowMs - sinceMs;
  if (state !== "down" || replaceAfterMs === 0 || downMs < replaceAfterMs) return undefined;
  const { scope, ring, change, wishes, members } = cluster;
  if (scope !== "local" || change !== undefined || wishes.length > 0) return undefined;
  const others = ring.members.filter(({ id }) => id !== nodeId);
  const isThere = (id: string): boolean =>
    members.get(id)?.state === "active" && (id === leaderId || healthOf(id) === "alive");
  const isFirstVersion = agreedCommandVersion(cluster) === 1;
  const { replicationFactor } = ring.parameters;
  const isSafe =
    others.length < ring.members.length &&
    others.length >= (isFirstVersion ? replicatedFrom : replicationFactor) &&
    replicationFactor > 1 &&
    others.every(({ id }) => isThere(id));
  return isSafe ? { kind: isFirstVersion ? "remove" : "evict", nodeId, atMs: nowMs } : undefined;
};

/** By the first version of commands: members of the ring from which on there are as many copies as are wanted. */
const replicatedFrom = 3;

/** Whether a member is down and about to lose its share, so that a change of the ring need not wait for it. */
function isGivenUp({ state, silentMsOf }: MembershipSituation, nodeId: string): boolean {
  const isSilent = silentMsOf === undefined || isLongSilence(silentMsOf(nodeId));
  return state.members.get(nodeId)?.state === "down" && isSilent && isBeingRemoved(state, nodeId);
}

/**
 * Ends a change that could never finish. The removal of a dead member is queued behind the pending change, which waits for that
 * member's copies. The leader reports them in its name: no data is deleted without a receipt, and the removal then makes the copies
 * on other members.
 */
function unblock(situation: MembershipSituation): ClusterCommand | undefined {
  const { state, nowMs: atMs } = situation;
  if (state.change === undefined) return undefined;
  const { ring, undrained, uncopied } = state.change;
  const { epoch } = ring;
  // The member that was to take over has not joined the ring after all.
  if (ring.members.length === 0) return { kind: "abort", epoch, reason: "no broker would remain", atMs };
  if (undrained.length > 0 || !uncopied.every((id) => isGivenUp(situation, id))) return undefined;
  return { kind: "copied", epoch, nodeId: uncopied[0]!, partitions: 0, bytes: 0, atMs };
}

/** Aborts a change that has waited for long for a member that is down, or that removes a member which is back. */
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

/** Has the cluster agree on newer commands once all members know them. */
function raise({ state, nowMs: atMs }: MembershipSituation): ClusterCommand | undefined {
  const version = commonCommandVersion(state);
  return version > agreedCommandVersion(state) ? { kind: "raiseCommandVersion", version, atMs } : undefined;
}
