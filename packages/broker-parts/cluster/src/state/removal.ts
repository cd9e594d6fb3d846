import { type ClusterState, type RemovedBroker, removedMax } from "./cluster-state.ts";
import type { CommandOf } from "./command.ts";
import type { MemberFacts } from "./member.ts";
import { ClusterRefusal } from "./refusal.ts";

interface Expelled extends RemovedBroker {
  readonly incarnation: string;
}

/** Keeps a broker out from now on. */
export function keepOut(state: ClusterState, { nodeId, incarnation, atMs }: Expelled): ClusterState {
  const removed = new Map(state.removed).set(incarnation, { nodeId, atMs });
  if (removed.size > removedMax) removed.delete(oldestOf(removed));
  return { ...state, removed };
}

/** Allows brokers with this id to join again, with any data directory and certificate. */
export function readmit(state: ClusterState, { nodeId }: CommandOf<"readmit">): ClusterState {
  const removed = new Map([...(state.removed ?? [])].filter(([, broker]) => broker.nodeId !== nodeId));
  if (removed.size === (state.removed?.size ?? 0))
    throw new ClusterRefusal("CLUSTER_UNKNOWN_MEMBER", `${nodeId} is not among the removed brokers`);
  return { ...state, removed };
}

/** @throws {ClusterRefusal} CLUSTER_REMOVED for a broker that is kept out, with the command that readmits it */
export function assertNotRemoved(
  state: Pick<ClusterState, "removed">,
  { incarnation }: Pick<MemberFacts, "incarnation">,
): void {
  const broker = state.removed?.get(incarnation);
  if (broker !== undefined) throw new ClusterRefusal("CLUSTER_REMOVED", reasonOf(broker));
}

/** A certificate of a broker. */
export interface BrokerCertificate {
  readonly nodeId: string;
  /** From when on it is valid, milliseconds since the Unix epoch. */
  readonly validFromMs: number;
}

/**
 * Why a certificate is refused: it was made before the broker that it names was removed. A later one belongs to a broker
 * that has replaced it. O(removed brokers).
 *
 * @returns undefined when it is not refused
 */
export function removedCertificate(
  state: Pick<ClusterState, "removed">,
  { nodeId, validFromMs }: BrokerCertificate,
): string | undefined {
  const removal = removalOf(state, nodeId);
  return removal !== undefined && validFromMs <= removal.atMs ? reasonOf(removal) : undefined;
}

/** The last removal of a broker of an id, unless it was readmitted since. O(removed brokers). */
export function removalOf(
  { removed }: Pick<ClusterState, "removed">,
  nodeId: string,
): RemovedBroker | undefined {
  let last: RemovedBroker | undefined;
  for (const broker of removed?.values() ?? [])
    if (broker.nodeId === nodeId && broker.atMs >= (last?.atMs ?? 0)) last = broker;
  return last;
}

function reasonOf({ nodeId, atMs }: RemovedBroker): string {
  const at = new Date(atMs).toISOString();
  return `${nodeId} was removed from the cluster at ${at}: to let it in again run monctl cluster readmit ${nodeId}`;
}

/** The same on all members: images do not keep the order in which brokers were removed. */
function oldestOf(removed: ReadonlyMap<string, RemovedBroker>): string {
  const ages = [...removed].map(([incarnation, { atMs }]) => ({ incarnation, atMs }));
  ages.sort((a, b) => a.atMs - b.atMs || (a.incarnation < b.incarnation ? -1 : 1));
  return ages[0]!.incarnation;
}
