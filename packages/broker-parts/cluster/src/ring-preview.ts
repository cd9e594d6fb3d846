import { createRing, type HashRing, plan, RingError } from "@mon/hashring";
import type { ClusterState, RingState } from "./state/cluster-state.ts";
import { ClusterRefusal } from "./state/refusal.ts";

/** What a change of the ring would do. */
export interface RingPreview {
  /** Each member's share of the key space before and after, sorted by id. It is 0 in a ring without the member. */
  readonly shares: readonly { readonly nodeId: string; readonly before: number; readonly after: number }[];
  /** The share of the key space that gets at least one new holder. */
  readonly moved: number;
  /** Copies that are made, in shares of the key space: {@link moved}, once for each new holder. */
  readonly copies: number;
  /** For each member that gains keys: the members that it may copy from, and the share that it gains. */
  readonly flows: readonly {
    readonly to: string;
    readonly from: readonly string[];
    readonly share: number;
  }[];
}

const keySpace = 2 ** 32;

/** The ring of a state. O(points × log points). */
export function ringOf({ members, parameters }: RingState): HashRing {
  return createRing({
    members: members.map(({ id, weight, zone }) => ({ id, weight, ...(zone === "" ? {} : { zone }) })),
    parameters,
    // The members are agreed already, and every broker must be able to build their ring.
    allowCollidingIds: true,
  });
}

/**
 * Checks a broker that is about to join. This is no part of the command, because stored logs may have such a join.
 *
 * @throws {ClusterRefusal} if its id has the same hash as that of a member, so that one of them would get no share
 */
export function assertOwnShare({ members, parameters }: ClusterState, nodeId: string): void {
  if ((members.get(nodeId)?.state ?? "left") !== "left") return;
  for (const { nodeId: id, state } of members.values()) {
    if (state === "left") continue;
    try {
      createRing({ members: [{ id }, { id: nodeId }], parameters });
    } catch (error) {
      // The command refuses an id that is invalid.
      if (!(error instanceof RingError)) return;
      const reason = `the ids ${id} and ${nodeId} have the same hash, so one would get no share: start this broker with another --node-id`;
      throw new ClusterRefusal("CLUSTER_MALFORMED", reason);
    }
  }
}

/** Compares two rings. O(points × copies). @throws {RingError} RING_INCOMPARABLE when their hashes or buckets differ */
export function previewRing(before: HashRing, after: HashRing): RingPreview {
  const sharesBefore = before.shares();
  const sharesAfter = after.shares();
  const ids = [...new Set([...sharesBefore.keys(), ...sharesAfter.keys()])].sort();
  const flows = new Map<string, { from: Set<string>; share: number }>();
  let moved = 0;
  let copies = 0;
  for (const { share, from, gained } of movesOf(before, after)) {
    if (gained.length > 0) moved += share;
    copies += share * gained.length;
    for (const nodeId of gained) {
      const flow = flows.get(nodeId) ?? { from: new Set(), share: 0 };
      for (const source of from) flow.from.add(source);
      flow.share += share;
      flows.set(nodeId, flow);
    }
  }
  return {
    shares: ids.map((nodeId) => ({
      nodeId,
      before: sharesBefore.get(nodeId) ?? 0,
      after: sharesAfter.get(nodeId) ?? 0,
    })),
    moved,
    copies,
    flows: [...flows]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([to, { from, share }]) => ({ to, from: [...from].sort(), share })),
  };
}

interface Move {
  readonly share: number;
  readonly from: readonly string[];
  readonly gained: readonly string[];
}

function movesOf(before: HashRing, after: HashRing): Move[] {
  if (before.parameters.shardByHost === after.parameters.shardByHost)
    return plan(before, after).map(({ start, end, from, gained }) => ({
      share: (end - start + 1) / keySpace,
      from,
      gained,
    }));
  // With another key, the new owners of a partition are independent of its old ones.
  const targets = ownerSetsOf(after);
  return ownerSetsOf(before).flatMap(({ owners: from, share }) =>
    targets.map((to) => ({
      share: share * to.share,
      from,
      gained: to.owners.filter((id) => !from.includes(id)),
    })),
  );
}

/** Lists each set of owners with its share of the key space. */
function ownerSetsOf(ring: HashRing): { readonly owners: readonly string[]; readonly share: number }[] {
  const sets = Map.groupBy(ring.arcs(), ({ owners }) => owners.toSorted().join(" "));
  return Array.from(sets.values(), (arcs) => ({
    owners: arcs[0]!.owners,
    share: arcs.reduce((sum, { start, end }) => sum + (end - start + 1) / keySpace, 0),
  }));
}
