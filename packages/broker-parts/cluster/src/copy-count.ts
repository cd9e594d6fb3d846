import { ringOf } from "./ring-preview.ts";
import type { RingState } from "./state/cluster-state.ts";

/** How many copies of the data there are. */
export interface CopyCount {
  /** Copies that each report should have: the replication factor, or one for each member when they are fewer. */
  readonly wanted: number;
  /** The smallest number of available copies of any key. */
  readonly least: number;
  /** The share of the key space, from 0 to 1, that has fewer than wanted. */
  readonly missingShare: number;
}

/** Members that keep copies of the same keys, and the share of these keys in the key space. */
type Owners = readonly { readonly ids: readonly string[]; readonly share: number }[];

const keySpace = 2 ** 32;
/** Caches the owners of each ring, because the same ring is counted repeatedly. */
const known = new WeakMap<RingState, Owners>();

/**
 * Counts the copies on members that are up. O(points) for a new ring, then O(distinct lists of owners).
 *
 * @param isThere - whether the data of a member can be read
 */
export function countCopies(ring: RingState, isThere: (nodeId: string) => boolean): CopyCount {
  const wanted = Math.min(ring.parameters.replicationFactor, ring.members.length);
  let least = wanted;
  let missingShare = 0;
  for (const { ids, share } of ownersOf(ring, wanted)) {
    const copies = ids.filter(isThere).length;
    least = Math.min(least, copies);
    if (copies < wanted) missingShare += share;
  }
  return { wanted, least, missingShare: Math.min(1, missingShare) };
}

function ownersOf(ring: RingState, wanted: number): Owners {
  const before = known.get(ring);
  if (before !== undefined || wanted === 0) return before ?? [];
  const shares = new Map<string, { ids: readonly string[]; share: number }>();
  for (const { start, end, owners } of ringOf(ring).arcs(wanted)) {
    const ids = [...owners].sort();
    const name = ids.join(" ");
    const share = (shares.get(name)?.share ?? 0) + (end - start + 1) / keySpace;
    shares.set(name, { ids, share });
  }
  const owners = [...shares.values()];
  known.set(ring, owners);
  return owners;
}
