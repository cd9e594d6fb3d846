import type { ClusterState, RingState } from "./cluster-state.ts";
import type { CommandOf } from "./command.ts";
import { ClusterRefusal } from "./refusal.ts";

/** The zone quorum applies from this many zones and copies on. With fewer, the loss of a zone would stop writes. */
const zonesMin = 3;

/** Whether a ring has enough zones and copies for the zone quorum. */
export function allowsZoneQuorum(ring: Pick<RingState, "members" | "parameters">): boolean {
  return ring.parameters.replicationFactor >= zonesMin && zonesOf(ring).length >= zonesMin;
}

/** Returns a pending ring with the zones that stay covered while data is handed over to it. */
export function beginCoverage(current: RingState, pending: RingState): RingState {
  // Two copies in different zones may be in the same zone after a member has moved.
  const hasMoved = current.members.some(({ id, zone }) =>
    pending.members.some((member) => member.id === id && member.zone !== zone),
  );
  return withCoverage(pending, hasMoved ? [] : keptUnder(pending, current.coveredZones));
}

/**
 * Explains why a change must wait if it would end the coverage of a zone that has silent members. An abort cannot restore the coverage,
 * because writes under the pending ring may have broken it, and repair cannot confirm it without those members.
 *
 * @param silent - the members that hold data and do not respond
 */
export function coverageProblem(
  current: RingState,
  pending: RingState,
  silent: RingState["members"],
): string | undefined {
  const kept = beginCoverage(current, pending).coveredZones ?? [];
  const exposed = silent.filter(({ zone }) => current.coveredZones?.includes(zone) && !kept.includes(zone));
  if (exposed.length === 0) return undefined;
  const ids = [...new Set(exposed.map(({ id }) => id))].join(", ");
  return (
    `this change ends the tolerance for the loss of a zone, and there is no response from ${ids}: ` +
    `results could stay partial even after an abort; start or remove ${ids} first`
  );
}

/**
 * Returns the ring that is in force after a hand-over has been completed or aborted.
 *
 * @param replaced - the other ring of the hand-over
 * @param coveredZones - those of the pending ring
 */
export function endCoverage(
  ring: RingState,
  replaced: RingState,
  coveredZones: readonly string[] | undefined,
): RingState {
  // A member that leaves may take the only copy outside another zone with it: a hand-over does not copy what it held as a substitute.
  const dropped = replaced.members.filter(({ id }) => !ring.members.some((member) => member.id === id));
  const covered = keptUnder(ring, coveredZones).filter((zone) => dropped.every((one) => one.zone === zone));
  const isConfirmed = !ring.zoneQuorum || zonesOf(ring).every((zone) => covered.includes(zone));
  return withCoverage(ring, covered, isConfirmed ? [] : ring.members.map(({ id }) => id));
}

/** Records that a member has all acknowledged samples that it owns. After the last member, all zones are covered. */
export function confirmed(state: ClusterState, { epoch, nodeId }: CommandOf<"confirmed">): ClusterState {
  const { ring, change } = state;
  if (change !== undefined || ring.epoch !== epoch)
    throw new ClusterRefusal("CLUSTER_WRONG_EPOCH", `the ring has changed since epoch ${epoch}`);
  if (ring.unconfirmed === undefined) return state;
  const unconfirmed = ring.unconfirmed.filter((id) => id !== nodeId);
  const covered = unconfirmed.length === 0 ? zonesOf(ring) : (ring.coveredZones ?? []);
  return { ...state, ring: withCoverage(ring, covered, unconfirmed) };
}

/** Returns the zones that stay covered by the writes under a ring. */
function keptUnder(ring: RingState, coveredZones: readonly string[] = []): readonly string[] {
  return ring.zoneQuorum ? coveredZones : coveredZones.filter((zone) => !zonesOf(ring).includes(zone));
}

function zonesOf({ members }: Pick<RingState, "members">): string[] {
  return [...new Set(members.map(({ zone }) => zone))].filter((zone) => zone !== "").sort();
}

/** Empty lists are omitted and the order of fields is fixed, because members compare the hashes of their encoded states. */
function withCoverage(
  { coveredZones: _covered, unconfirmed: _unconfirmed, ...ring }: RingState,
  coveredZones: readonly string[],
  unconfirmed: readonly string[] = [],
): RingState {
  return {
    ...ring,
    ...(coveredZones.length > 0 && { coveredZones }),
    ...(unconfirmed.length > 0 && { unconfirmed }),
  };
}
