import type { ClusterState } from "@mon/cluster";

/** The part of a cluster's state that says where data is stored; a `ClusterState` is one. Only committed state may be used. */
export type Rings = Pick<ClusterState, "members" | "ring" | "change" | "past" | "deletes"> &
  // Rings that come from a peer lack these fields.
  Partial<Pick<ClusterState, "parameters" | "wishes">>;

/** The epoch that the last delete has begun, or 0. */
export function lastDeleteEpochOf({ deletes }: Pick<Rings, "deletes">): number {
  return deletes?.kept.at(-1)?.epoch ?? 0;
}

/** The epoch under which data is written and fetched: that of the pending ring, if there is one. */
export function epochOf({ ring, change }: Rings): number {
  return change?.ring.epoch ?? ring.epoch;
}
