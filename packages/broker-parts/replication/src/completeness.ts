import type { Holders } from "./topology.ts";

/** Whether acknowledged samples may be missing if some holders contribute nothing (R23). */
export function mayBeIncomplete(holders: Holders, absentIds: Iterable<string>): boolean {
  const absent = [...new Set(absentIds)];
  return absent.length >= holders.quorum && !areInCoveredZone(holders, absent);
}

/** Whether members are all in one zone, and every acknowledged sample has a copy outside of it. */
export function areInCoveredZone({ coveredZoneOf }: Holders, nodeIds: readonly string[]): boolean {
  const zones = new Set(nodeIds.map((nodeId) => coveredZoneOf?.get(nodeId)));
  return zones.size === 1 && !zones.has(undefined);
}
