import type { RingParameters } from "@mon/hashring";
import type { PeerHealth } from "../failure-detector.ts";
import {
  type ClusterState,
  type PastRing,
  type RingChange,
  type RingState,
  type RingWish,
  wishesMax,
} from "./cluster-state.ts";
import type { ClusterCommand, CommandOf } from "./command.ts";
import { agreedCommandVersion } from "./command-version.ts";
import type { Member } from "./member.ts";
import { ClusterRefusal } from "./refusal.ts";
import { allowsZoneQuorum, beginCoverage, coverageProblem, endCoverage } from "./zone-coverage.ts";

/** Under command version 1, in local scope, a ring with fewer members than this keeps only one copy. */
const replicatedFrom = 3;

/**
 * Requests a ring change. In shared scope no data moves, so it takes effect at once. In local scope it starts a hand-over, or is
 * queued behind the pending one.
 */
export function wish(state: ClusterState, wanted: RingWish, atMs: number): ClusterState {
  if (state.change === undefined) return begin(state, wanted, atMs);
  if (state.wishes.length >= wishesMax) {
    throw new ClusterRefusal(
      "CLUSTER_FULL",
      `${wishesMax} changes of the ring are waiting, which is the limit: try again later`,
    );
  }
  return { ...state, wishes: [...state.wishes, wanted] };
}

/**
 * Checks the settings of a ring before they are proposed. Applying the command cannot do it, because the state marks at most a third of
 * the members as down.
 *
 * @throws {ClusterRefusal} if they would end the coverage of a zone that has silent members
 */
export function assertKeepsCoverage(
  state: ClusterState,
  command: ClusterCommand,
  healthOf: (nodeId: string) => PeerHealth | undefined,
): void {
  if (command.kind !== "setRing") return;
  const wanted: RingWish = { ...command, kind: "set" };
  const ring = state.change?.ring ?? state.ring;
  const next = ringAfter({ ...state, ring }, wanted, parametersAfter(state, wanted));
  const silent = [...state.ring.members, ...ring.members].filter(
    ({ id }) => (healthOf(id) ?? "alive") !== "alive",
  );
  const problem = coverageProblem(ring, next, silent);
  if (problem !== undefined) throw new ClusterRefusal("CLUSTER_WRONG_STATE", problem);
}

function begin(state: ClusterState, wanted: RingWish, atMs: number): ClusterState {
  const parameters = parametersAfter(state, wanted);
  const ring = ringAfter(state, wanted, parameters);
  // Under command version 1, new parameters are stored in the state before they take effect.
  const next = agreedCommandVersion(state) === 1 ? { ...state, parameters } : state;
  const oldIds = state.ring.members.map(({ id }) => id);
  if (isSameRing(ring, state.ring)) return complete(next, wanted, atMs);
  if (state.scope === "shared" || oldIds.length === 0) return complete({ ...next, ring }, wanted, atMs);
  const change: RingChange = {
    ring: beginCoverage(state.ring, ring),
    wish: wanted,
    sinceMs: atMs,
    undrained: oldIds.filter((id) => isThere(state.members.get(id))),
    uncopied: ring.members.map(({ id }) => id),
    copied: new Map(),
  };
  return { ...next, change };
}

/** Members that are down cannot confirm anything, and a change does not wait for them: their data is copied from others. */
function isThere(member: Member | undefined): boolean {
  return member !== undefined && member.state !== "down";
}

function parametersAfter({ parameters }: ClusterState, wanted: RingWish): RingParameters {
  if (wanted.kind === "parameters") return wanted.parameters;
  if (wanted.kind !== "set") return parameters;
  const { shardByHost: before, ...rest } = parameters;
  const {
    copies: replicationFactor = rest.replicationFactor,
    vnodes = rest.vnodes,
    shardByHost = before,
  } = wanted;
  return { ...rest, vnodes, replicationFactor, ...(shardByHost && { shardByHost }) };
}

function zoneQuorumAfter({ zoneQuorum }: ClusterState, wanted: RingWish): true | undefined {
  return ((wanted.kind === "set" ? wanted.zoneQuorum : undefined) ?? zoneQuorum) || undefined;
}

function ringAfter(state: ClusterState, wanted: RingWish, parameters: RingParameters): RingState {
  const members = new Map(state.ring.members.map((member) => [member.id, member]));
  switch (wanted.kind) {
    case "remove":
      members.delete(wanted.nodeId);
      break;
    case "add":
    case "reweigh": {
      const { nodeId: id, weight, zone } = state.members.get(wanted.nodeId)!;
      members.set(id, { id, weight, zone });
      break;
    }
    case "set":
      for (const { nodeId: id, weight, zone } of wanted.members) {
        const before = members.get(id);
        if (before !== undefined)
          members.set(id, { id, weight: weight ?? before.weight, zone: zone ?? before.zone });
      }
      break;
    case "parameters":
      break;
    default:
      wanted satisfies never;
  }
  const sorted = [...members.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  const replicationFactor = copiesAmong(sorted.length, state, parameters.replicationFactor);
  const ring = {
    epoch: state.ring.epoch + 1,
    members: sorted,
    parameters: { ...parameters, replicationFactor },
  };
  return zoneQuorumAfter(state, wanted) && allowsZoneQuorum(ring) ? { ...ring, zoneQuorum: true } : ring;
}

/** How many copies of the data a ring with this number of members has. */
function copiesAmong(members: number, state: ClusterState, wanted: number): number {
  if (state.scope === "shared") return wanted;
  if (agreedCommandVersion(state) === 1) return members < replicatedFrom ? 1 : wanted;
  return Math.min(wanted, members);
}

function isSameRing(a: RingState, b: RingState): boolean {
  return (
    a.zoneQuorum === b.zoneQuorum &&
    JSON.stringify([a.members, a.parameters]) === JSON.stringify([b.members, b.parameters])
  );
}

/** Completes a ring change: updates the members, and begins the next queued change. */
function complete(state: ClusterState, wanted: RingWish, atMs: number): ClusterState {
  const members = new Map(state.members);
  const member = wanted.kind === "remove" ? members.get(wanted.nodeId) : undefined;
  if (member !== undefined) {
    const { isEvicted: _, ...rest } = member;
    // Before command version 9, stored logs did not record an eviction.
    const isEvicted = "isEviction" in wanted && agreedCommandVersion(state) >= 9;
    members.set(member.nodeId, { ...rest, state: "left", sinceMs: atMs, ...(isEvicted && { isEvicted }) });
  }
  for (const { nodeId, weight, zone } of wanted.kind === "set" ? wanted.members : []) {
    const before = members.get(nodeId);
    if (before === undefined) continue;
    const set = {
      ...before.set,
      ...(weight !== undefined && { weight }),
      ...(zone !== undefined && { zone }),
    };
    members.set(nodeId, { ...before, ...set, set });
  }
  const [next, ...wishes] = state.wishes;
  const parameters = parametersAfter(state, wanted);
  const zoneQuorum = zoneQuorumAfter(state, wanted);
  const after: ClusterState = { ...state, members, parameters, zoneQuorum, wishes, change: undefined };
  return next === undefined ? after : begin(after, next, atMs);
}

/** Records that a source has finished its in-flight writes under the old ring. */
export function drained(state: ClusterState, { epoch, nodeId }: CommandOf<"drained">): ClusterState {
  const change = pending(state, epoch);
  return { ...state, change: { ...change, undrained: change.undrained.filter((id) => id !== nodeId) } };
}

/** Records that a target has copied all its new data. After the last target, the new ring takes effect. */
export function copied(state: ClusterState, command: CommandOf<"copied">): ClusterState {
  const { epoch, nodeId, partitions, bytes, atMs } = command;
  const change = pending(state, epoch);
  if (change.undrained.length > 0) {
    const undrained = change.undrained.join(", ");
    throw new ClusterRefusal(
      "CLUSTER_WRONG_STATE",
      `data can be copied when all members have drained, and ${undrained} has not`,
    );
  }
  const uncopied = change.uncopied.filter((id) => id !== nodeId);
  const progress = new Map(change.copied).set(nodeId, { partitions, bytes });
  if (uncopied.length > 0) return { ...state, change: { ...change, uncopied, copied: progress } };
  const old: PastRing = { ring: state.ring, uncleared: holdersOf(state, change.wish) };
  const ring = endCoverage(change.ring, state.ring, change.ring.coveredZones);
  return complete({ ...state, ring, past: [...state.past, old] }, change.wish, atMs);
}

/**
 * Returns the members that may hold data of the current ring. With several copies, a dead member that is being removed is left
 * out, because others have all its data. With one copy it stays, and readers report it as missing until it is removed.
 */
function holdersOf({ ring, members }: ClusterState, wanted: RingWish): string[] {
  const ids = ring.members.map(({ id }) => id);
  if (wanted.kind !== "remove" || ring.parameters.replicationFactor === 1) return ids;
  return ids.filter((id) => id !== wanted.nodeId || members.get(id)?.state !== "down");
}

/**
 * Aborts a hand-over, and gives the old ring a new epoch. The pending ring becomes a past ring, because its owners may hold
 * writes that they have yet to hand back.
 */
export function abort(state: ClusterState, { epoch, atMs }: CommandOf<"abort">): ClusterState {
  const change = pending(state, epoch);
  const members = new Map(state.members);
  const member = "nodeId" in change.wish ? members.get(change.wish.nodeId) : undefined;
  if (member !== undefined && change.wish.kind === "add")
    members.set(member.nodeId, { ...member, state: "joining", sinceMs: atMs });
  if (member !== undefined && change.wish.kind === "remove" && member.state === "leaving") {
    members.set(member.nodeId, { ...member, state: "active", sinceMs: atMs });
  }
  const isEarly = change.wish.kind === "parameters" && agreedCommandVersion(state) === 1;
  const parameters = isEarly ? wantedBefore(state) : state.parameters;
  const uncleared = change.ring.members.map(({ id }) => id);
  const after: ClusterState = {
    ...state,
    members,
    parameters,
    ring: endCoverage({ ...state.ring, epoch: epoch + 1 }, change.ring, change.ring.coveredZones),
    past: [...state.past, { ring: change.ring, uncleared }],
    change: undefined,
  };
  const [next, ...wishes] = after.wishes;
  return next === undefined ? after : begin({ ...after, wishes }, next, atMs);
}

/**
 * Restores the wanted parameters after an abort under command version 1. The replication factor of a ring that was too small for
 * copies is ignored.
 */
function wantedBefore({ ring, parameters }: ClusterState): RingParameters {
  const isAlone = ring.members.length < replicatedFrom;
  return isAlone ? { ...ring.parameters, replicationFactor: parameters.replicationFactor } : ring.parameters;
}

/** A member no longer holds anything that it owned only under a past ring. */
export function cleared(state: ClusterState, { epoch, nodeId }: CommandOf<"cleared">): ClusterState {
  const past = state.past
    .map((old) =>
      old.ring.epoch === epoch ? { ...old, uncleared: old.uncleared.filter((id) => id !== nodeId) } : old,
    )
    .filter(({ uncleared }) => uncleared.length > 0);
  return { ...state, past };
}

/** Removes a member that will not return from every list that waits for it. */
export function forget(state: ClusterState, nodeId: string): ClusterState {
  const without = (ids: readonly string[]): string[] => ids.filter((id) => id !== nodeId);
  const past = state.past
    .map((old) => ({ ...old, uncleared: without(old.uncleared) }))
    .filter(({ uncleared }) => uncleared.length > 0);
  const wishes = state.wishes.filter((wanted) => !("nodeId" in wanted) || wanted.nodeId !== nodeId);
  const { change } = state;
  return {
    ...state,
    past,
    wishes,
    change: change && { ...change, undrained: without(change.undrained) },
  };
}

function pending(state: ClusterState, epoch: number): RingChange {
  const { change } = state;
  if (change?.ring.epoch === epoch) return change;
  const pendingNow = change === undefined ? "none is" : `${change.ring.epoch} is`;
  throw new ClusterRefusal("CLUSTER_WRONG_EPOCH", `the epoch ${epoch} is not pending; ${pendingNow}`);
}
