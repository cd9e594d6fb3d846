import { createRing, type HashRing } from "@mon/hashring";
import type { RingState } from "@mon/proto";

/** A share that is computed here may differ from the broker's only by rounding. */
const SHARE_TOLERANCE = 1e-12;

/**
 * Rebuilds the broker's ring, so that the page can place keys. Returns null if that fails or gives other shares than the broker's,
 * because the page would then name the wrong owners.
 */
export function ringFromState({ members, parameters }: RingState): HashRing | null {
  if (parameters === undefined) return null;
  const { vnodes, hash, seed, shardBucketMs, replicationFactor, shardByHost } = parameters;
  try {
    const ring = createRing({
      members: members.map(({ nodeId: id, weight, zone }) => ({ id, weight, ...(zone !== "" && { zone }) })),
      parameters: {
        vnodes,
        hash,
        seed,
        shardBucketMs: Number(shardBucketMs),
        replicationFactor,
        shardByHost,
      },
      allowCollidingIds: true,
    });
    const shares = ring.shares();
    const agrees = members.every(
      ({ nodeId, share }) => Math.abs(shares.get(nodeId)! - share) <= SHARE_TOLERANCE,
    );
    return agrees ? ring : null;
  } catch {
    // A newer broker may have a hash that this page does not know.
    return null;
  }
}
