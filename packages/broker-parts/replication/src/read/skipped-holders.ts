import type { Holders } from "../topology.ts";

/**
 * Returns the impaired members that a read does not ask. They count as absent (R23), so only as many are skipped as leave the result
 * complete.
 *
 * @param mayBeAbsent - whether a member that is not impaired may fail to contribute all of its data
 */
export function skippedHolders(
  { nodeIds, quorum }: Holders,
  isImpaired: (nodeId: string) => boolean,
  mayBeAbsent: (nodeId: string) => boolean,
): string[] {
  const absent = nodeIds.filter((id) => !isImpaired(id) && mayBeAbsent(id)).length;
  return nodeIds.filter(isImpaired).slice(0, Math.max(0, quorum - 1 - absent));
}
