import { type ClusterState, membersMax, originOf } from "./cluster-state.ts";
import { type CommandOf, isCompatible, versionOf } from "./command.ts";
import { agreedCommandVersion } from "./command-version.ts";
import type { Member, MemberFacts, MemberState } from "./member.ts";
import { ClusterRefusal } from "./refusal.ts";
import { assertNotRemoved, keepOut } from "./removal.ts";
import { forget, wish } from "./ring-change.ts";
import { knownCommandVersion, softwareVersion } from "./version.ts";

/** Makes a cluster of one. */
export function form(state: ClusterState, command: CommandOf<"form">): ClusterState {
  const { clusterId, scope, member, parameters, zoneQuorum, atMs } = command;
  if (state.clusterId !== "") {
    throw new ClusterRefusal(
      "CLUSTER_ALREADY_FORMED",
      `there is a cluster already, ${state.clusterId}: join it`,
    );
  }
  if (scope === "local" && parameters.shardBucketMs === 1) {
    throw new ClusterRefusal("CLUSTER_MALFORMED", "expected a shardBucketMs above 1 in local scope, got 1");
  }
  const first: Member = { ...member, state: "active", sinceMs: atMs };
  // A cluster that begins with such a ring must never admit a member that does not know it.
  const version = versionOf(command) > 1 && {
    commandVersion: Math.max(agreedCommandVersion(state), versionOf(command)),
  };
  const formed = {
    ...state,
    ...version,
    ...(zoneQuorum && { zoneQuorum }),
    clusterId,
    scope,
    parameters,
    members: new Map([[first.nodeId, first]]),
  };
  return wish(formed, { kind: "add", nodeId: first.nodeId }, atMs);
}

/** Adds a member without a share. For a member that is known it only updates what it reports of itself. */
export function join(state: ClusterState, command: CommandOf<"join">): ClusterState {
  const { clusterId, member, atMs } = command;
  if (clusterId !== state.clusterId) {
    const parting =
      originOf(clusterId) === originOf(state.clusterId) ? ", which was recovered without that broker" : "";
    const reason = `the broker belongs to the cluster ${clusterId}, and this is ${state.clusterId}${parting}`;
    throw new ClusterRefusal("CLUSTER_MISMATCH", reason);
  }
  assertNotRemoved(state, member);
  const known = state.members.get(member.nodeId);
  if (known !== undefined && known.state !== "left") return update(state, member);
  assertCompatible(state, member);
  if (known === undefined && state.members.size >= membersMax) {
    throw new ClusterRefusal(
      "CLUSTER_FULL",
      `the cluster has ${membersMax} members, which is the limit: remove one first`,
    );
  }
  const set = known?.set;
  const added: Member = { ...member, ...set, state: "joining", sinceMs: atMs, ...(set && { set }) };
  return { ...state, members: new Map(state.members).set(member.nodeId, added) };
}

/** Changes what a member reports of itself. Its weight and zone count from the next change of its share on. */
export function update(state: ClusterState, facts: MemberFacts): ClusterState {
  const member = memberOf(state, facts.nodeId);
  if (member.incarnation !== facts.incarnation) {
    if (isBeingRemoved(state, facts.nodeId))
      throw new ClusterRefusal(
        "CLUSTER_NOT_YET",
        `${facts.nodeId} may join with its new disk when the other brokers have made its copies again`,
      );
    throw new ClusterRefusal(
      "CLUSTER_OTHER_INCARNATION",
      `${facts.nodeId} joined with another disk (${member.incarnation}, now ${facts.incarnation}): give it its old data ` +
        `directory, or, if that is lost, run \`monctl cluster replace ${facts.nodeId}\` and start it again`,
    );
  }
  assertCompatible(state, facts);
  return withMember(state, { ...member, ...facts, ...member.set });
}

/** Gives a member a share of the ring. */
export function activate(state: ClusterState, { nodeId, atMs }: CommandOf<"activate">): ClusterState {
  const member = memberIn(state, nodeId, ["joining", "active"]);
  if (member.state === "joining") {
    return wish(withState(state, member, "active", atMs), { kind: "add", nodeId }, atMs);
  }
  // It has a share already, and perhaps a new weight or zone.
  return wish(state, { kind: "reweigh", nodeId }, atMs);
}

/** Takes a member's share. */
export function leave(state: ClusterState, { nodeId, atMs }: CommandOf<"leave">): ClusterState {
  const member = memberIn(state, nodeId, ["active", "joining", "leaving", "down"]);
  if (member.state === "leaving") return state;
  if (member.state === "joining") return withState(state, member, "left", atMs);
  assertNotLast(state, nodeId);
  return wish(withState(state, member, "leaving", atMs), { kind: "remove", nodeId }, atMs);
}

/** Cancels a `leave` that is still queued. One that has begun must be cancelled with `abort`. */
export function comeBack(state: ClusterState, { nodeId, atMs }: CommandOf<"return">): ClusterState {
  const member = memberIn(state, nodeId, ["leaving"]);
  const waits = (wanted: ClusterState["wishes"][number]): boolean =>
    wanted.kind === "remove" && wanted.nodeId === nodeId;
  if (!state.wishes.some(waits)) {
    const reason = `${nodeId} is handing its data over already: abort the hand-over to keep it`;
    throw new ClusterRefusal("CLUSTER_WRONG_STATE", reason);
  }
  const wishes = state.wishes.filter((wanted) => !waits(wanted));
  return withState({ ...state, wishes }, member, "active", atMs);
}

/** Records that a member does not answer. It keeps its share, and others take its writes while it is away. */
export function markDown(state: ClusterState, { nodeId, atMs }: CommandOf<"markDown">): ClusterState {
  const member = memberIn(state, nodeId, ["active", "down"]);
  return member.state === "down" ? state : withState(state, member, "down", atMs);
}

/** Records that a member is responding again. */
export function markUp(
  state: ClusterState,
  { nodeId, incarnation, atMs }: CommandOf<"markUp">,
): ClusterState {
  assertNotRemoved(state, { incarnation });
  const member = memberIn(state, nodeId, ["active", "down"]);
  if (member.incarnation !== incarnation) update(state, { ...member, incarnation });
  return member.state === "active" ? state : withState(state, member, "active", atMs);
}

/** Removes a member that has left, has no share yet, or is down. What only it held is lost to the cluster then. */
export function remove(state: ClusterState, { nodeId, atMs }: CommandOf<"remove">): ClusterState {
  const member = memberIn(state, nodeId, ["left", "joining", "down"]);
  if (member.state === "down") {
    assertNotLast(state, nodeId);
    // It stays down until it is out of the ring, so that nothing waits for it to drain.
    return wish(forget(state, nodeId), { kind: "remove", nodeId }, atMs);
  }
  const members = new Map(state.members);
  members.delete(nodeId);
  return forget({ ...state, members }, nodeId);
}

/** Like {@link remove}, but also blocks the broker from rejoining until it is readmitted. */
export function expel(state: ClusterState, { nodeId, atMs }: CommandOf<"expel">): ClusterState {
  const { incarnation } = memberOf(state, nodeId);
  return keepOut(remove(state, { kind: "remove", nodeId, atMs }), { nodeId, incarnation, atMs });
}

/** Takes the share of a member that is down. It may join again, with its disk or another. Can be repeated. */
export function evict(state: ClusterState, { nodeId, atMs }: CommandOf<"evict">): ClusterState {
  const member = memberIn(state, nodeId, ["down", "left"]);
  if (member.state === "left" || isBeingRemoved(state, nodeId)) return state;
  assertNotLast(state, nodeId);
  return wish(forget(state, nodeId), { kind: "remove", nodeId, isEviction: true }, atMs);
}

/** Whether a pending or queued ring change removes a member. */
export function isBeingRemoved(
  { change, wishes }: Pick<ClusterState, "change" | "wishes">,
  nodeId: string,
): boolean {
  const wanted = change === undefined ? wishes : [change.wish, ...wishes];
  return wanted.some((each) => each.kind === "remove" && each.nodeId === nodeId);
}

function memberOf({ members }: ClusterState, nodeId: string): Member {
  const member = members.get(nodeId);
  if (member === undefined)
    throw new ClusterRefusal("CLUSTER_UNKNOWN_MEMBER", `the cluster has no broker ${nodeId}`);
  return member;
}

function memberIn(state: ClusterState, nodeId: string, states: readonly MemberState[]): Member {
  const member = memberOf(state, nodeId);
  if (states.includes(member.state)) return member;
  const reason = `${nodeId} is ${member.state}: only a member that is ${states.join(" or ")} can do this`;
  throw new ClusterRefusal("CLUSTER_WRONG_STATE", reason);
}

function withMember(state: ClusterState, member: Member): ClusterState {
  return { ...state, members: new Map(state.members).set(member.nodeId, member) };
}

function withState(state: ClusterState, member: Member, next: MemberState, sinceMs: number): ClusterState {
  return withMember(state, { ...member, state: next, sinceMs });
}

function assertCompatible(state: ClusterState, { nodeId, version }: MemberFacts): void {
  const agreed = agreedCommandVersion(state);
  if (knownCommandVersion(version) < agreed) {
    throw new ClusterRefusal(
      "CLUSTER_VERSION_MISMATCH",
      `${nodeId} runs ${softwareVersion(version)}, which does not know what the other brokers have agreed on since they were ` +
        "upgraded: upgrade it, too",
    );
  }
  for (const other of state.members.values()) {
    if (other.nodeId === nodeId || other.state === "left" || isCompatible(version, other.version)) continue;
    throw versionMismatch({ nodeId, version }, other);
  }
}

/** Returns the refusal of a broker that is two or more minor versions from another. */
export function versionMismatch(
  broker: Pick<MemberFacts, "nodeId" | "version">,
  other: Pick<MemberFacts, "nodeId" | "version">,
): ClusterRefusal {
  return new ClusterRefusal(
    "CLUSTER_VERSION_MISMATCH",
    `${broker.nodeId} runs ${softwareVersion(broker.version)}, more than one minor version from ${softwareVersion(other.version)} of ${other.nodeId}: ` +
      "upgrade running brokers one minor version at a time, or stop all of them and start them with the newer version",
  );
}

/** At least one other member must keep a share. */
function assertNotLast({ members }: ClusterState, nodeId: string): void {
  for (const member of members.values()) {
    if (member.nodeId !== nodeId && member.state === "active") return;
  }
  throw new ClusterRefusal(
    "CLUSTER_LAST_MEMBER",
    `${nodeId} is the last active broker of the cluster: add another first`,
  );
}
