/** A broker that may be removed. */
export interface Candidate {
  readonly nodeId: string;
  readonly zone: string;
  readonly isHealthy: boolean;
  readonly isLeader: boolean;
  /** Whether it must not be removed. */
  readonly isProtected: boolean;
  readonly activeSinceMs: number;
  readonly agentConnections: number;
}

/**
 * Chooses the broker to remove. It prefers an unhealthy one, then one of the largest zone, then the newest, then the one with the
 * fewest connections, then the lowest id. It never chooses the leader, a protected broker, or the last broker of a zone while
 * another zone has several. O(n log n).
 *
 * @param removable - the only broker that the provider can remove, see {@link ProviderEdge.last}. Default: any
 * @returns undefined when none may be removed
 */
export function victimOf(brokers: readonly Candidate[], removable?: string): Candidate | undefined {
  const perZone = new Map<string, number>();
  for (const { zone } of brokers) perZone.set(zone, (perZone.get(zone) ?? 0) + 1);
  const most = Math.max(...perZone.values());
  return brokers
    .filter(({ isLeader, isProtected }) => !isLeader && !isProtected)
    .filter(({ nodeId }) => removable === undefined || nodeId === removable)
    .filter(({ zone }) => most === 1 || perZone.get(zone)! > 1)
    .sort(
      (a, b) =>
        Number(a.isHealthy) - Number(b.isHealthy) ||
        perZone.get(b.zone)! - perZone.get(a.zone)! ||
        b.activeSinceMs - a.activeSinceMs ||
        a.agentConnections - b.agentConnections ||
        (a.nodeId < b.nodeId ? -1 : 1),
    )[0];
}
