import type { ClusterState } from "./cluster-state.ts";
import { type ClusterCommand, type CommandOf, versionOf } from "./command.ts";
import { agreedCommandVersion, safeDefaultsSince } from "./command-version.ts";
import * as deletes from "./deletes.ts";
import * as membership from "./membership.ts";
import { createPeerSecret, savedPeerSecret } from "./peer-secret.ts";
import { ClusterRefusal } from "./refusal.ts";
import * as removal from "./removal.ts";
import * as ringChange from "./ring-change.ts";
import * as tokens from "./tokens.ts";
import { membersWithout, softwareVersion } from "./version.ts";
import { confirmed } from "./zone-coverage.ts";

/** The state after a command. Pure. @throws {ClusterRefusal} when it is refused, and then nothing has changed */
export function applyCommand(state: ClusterState, command: ClusterCommand): ClusterState {
  if (command.kind !== "form" && state.clusterId === "") {
    throw new ClusterRefusal("CLUSTER_NOT_FORMED", "there is no cluster yet: form one first");
  }
  assertAgreed(state, command);
  switch (command.kind) {
    case "form":
      return membership.form(state, command);
    case "join":
      return membership.join(state, command);
    case "update":
      return membership.update(state, command.member);
    case "activate":
      return membership.activate(state, command);
    case "leave":
      return membership.leave(state, command);
    case "return":
      return membership.comeBack(state, command);
    case "markDown":
      return membership.markDown(state, command);
    case "markUp":
      return membership.markUp(state, command);
    case "remove":
      return membership.remove(state, command);
    case "setParameters":
      return setParameters(state, command.parameters, command.atMs);
    case "drained":
      return ringChange.drained(state, command);
    case "copied":
      return ringChange.copied(state, command);
    case "abort":
      return ringChange.abort(state, command);
    case "cleared":
      return ringChange.cleared(state, command);
    case "addJoinToken":
      return tokens.addJoinToken(state, command);
    case "useJoinToken":
      return tokens.useJoinToken(state, command);
    case "addToken":
      return tokens.addToken(state, command);
    case "revokeToken":
      return tokens.revokeToken(state, command);
    case "expel":
      return membership.expel(state, command);
    case "readmit":
      return removal.readmit(state, command);
    case "raiseCommandVersion":
      return raiseCommandVersion(state, command);
    case "evict":
      return membership.evict(state, command);
    case "setRing":
      return setRing(state, command);
    case "delete":
      return deletes.addDelete(state, command);
    case "deleted":
      return deletes.deleted(state, command);
    case "confirmed":
      return confirmed(state, command);
    case "createPeerSecret":
      return createPeerSecret(state, command);
    case "savedPeerSecret":
      return savedPeerSecret(state, command);
    default:
      return command satisfies never;
  }
}

/**
 * Checks that all members support a command. Also call it before proposing, because a broker stops at a command that it does not
 * know.
 *
 * @throws {ClusterRefusal} naming the members that do not support it
 */
export function assertAgreed(state: ClusterState, command: ClusterCommand): void {
  if (command.kind !== "raiseCommandVersion" && command.kind !== "form")
    assertAgreedVersion(state, versionOf(command));
}

/** Like {@link assertAgreed}, for another state machine on the same log. @param version - the version that introduced the command */
export function assertAgreedVersion(state: ClusterState, version: number): void {
  if (version <= agreedCommandVersion(state)) return;
  assertKnownToAll(state, version);
  throw new ClusterRefusal(
    "CLUSTER_VERSION_MISMATCH",
    "the cluster has yet to agree that all brokers know this change: try again in a few seconds",
  );
}

function assertKnownToAll(state: ClusterState, version: number): void {
  const without = membersWithout(version, state);
  if (without.length === 0) return;
  const who = without.map(({ nodeId, version: announced }) => `${nodeId} (${softwareVersion(announced)})`);
  throw new ClusterRefusal(
    "CLUSTER_VERSION_MISMATCH",
    `not all brokers know this change: upgrade ${who.join(", ")} first`,
  );
}

function raiseCommandVersion(
  before: ClusterState,
  { version, atMs }: CommandOf<"raiseCommandVersion">,
): ClusterState {
  if (version <= agreedCommandVersion(before)) return before;
  assertKnownToAll(before, version);
  // The zone quorum is switched on once, so a later `off` stays. The leader changes the ring when all members are up.
  const switchesOn =
    before.scope === "local" &&
    version >= safeDefaultsSince &&
    agreedCommandVersion(before) < safeDefaultsSince;
  const state: ClusterState = switchesOn ? { ...before, zoneQuorum: true } : before;
  // A queued change with today's parameters would undo a pending change of them. Stored logs have one for each version before 12.
  if (version >= 12 && agreedCommandVersion(state) > 1) return { ...state, commandVersion: version };
  // The ring may change with the version: from version 2 on, a cluster of two keeps two copies.
  const { parameters } = state;
  return ringChange.wish({ ...state, commandVersion: version }, { kind: "parameters", parameters }, atMs);
}

function setRing(
  state: ClusterState,
  { copies, vnodes, members, shardByHost, zoneQuorum, atMs }: CommandOf<"setRing">,
): ClusterState {
  if (shardByHost && state.scope === "shared" && agreedCommandVersion(state) < safeDefaultsSince)
    throw new ClusterRefusal(
      "CLUSTER_MALFORMED",
      "brokers that share a store can shard by host only when all of them are upgraded",
    );
  if (zoneQuorum && state.scope === "shared")
    throw new ClusterRefusal(
      "CLUSTER_MALFORMED",
      "brokers that share a store keep no copies, so they have no zone quorum: spread the store over the zones",
    );
  for (const { nodeId } of members) {
    if (!state.members.has(nodeId))
      throw new ClusterRefusal("CLUSTER_UNKNOWN_MEMBER", `the cluster has no broker ${nodeId}`);
  }
  return ringChange.wish(
    state,
    {
      kind: "set",
      copies,
      members,
      ...(vnodes !== undefined && { vnodes }),
      ...(shardByHost !== undefined && { shardByHost }),
      ...(zoneQuorum !== undefined && { zoneQuorum }),
    },
    atMs,
  );
}

function setParameters(
  state: ClusterState,
  parameters: ClusterState["parameters"],
  atMs: number,
): ClusterState {
  const { shardBucketMs, hash, seed, shardByHost } = state.parameters;
  const isMoving =
    parameters.hash !== hash || parameters.seed !== seed || parameters.shardBucketMs !== shardBucketMs;
  if (state.scope === "local" && isMoving) {
    const reason =
      "hash, seed and shardBucketMs cannot change where brokers have stores of their own: all data would have to move";
    throw new ClusterRefusal("CLUSTER_MALFORMED", reason);
  }
  return ringChange.wish(
    state,
    { kind: "parameters", parameters: { ...parameters, ...(shardByHost && { shardByHost }) } },
    atMs,
  );
}
