import { type ClusterState, type RemovedBroker, removedMax } from "./cluster-state.ts";
import type { CommandOf } from "./command.ts";
import type { MemberFacts } from "./member.ts";
import { ClusterRefusal } from "./refusal.ts";

interface Expelled extends RemovedBroker {
  readonly incarnation: string;
}

/** Blocks a broker from rejoining. */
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
  /** The start of its validity, in milliseconds since the Unix epoch. */
  readonly validFromMs: number;
}

/**
 * Returns the reason to refuse a certificate that was issued before its broker was removed. A later certificate belongs to a
 * replacement with the same id, and is accepted. O(removed brokers).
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

/** Returns the oldest removal. It sorts by time and id so that all members agree, because snapshots do not keep insertion order. */
function oldestOf(removed: ReadonlyMap<string, RemovedBroker>): string {
  const ages = [...removed].map(([incarnation, { atMs }]) => ({ incarnation, atMs }));
  ages.sort((a, b) => a.atMs - b.atMs || (a.incarnation < b.incarnation ? -1 : 1));
  return ages[0]!.incarnation;
}
