import type { Fragment } from "@mon/store";
import type { RingView } from "./ring-view.ts";

/** Brokers may use the old ring for a moment after a change has begun, and the clocks of senders differ. */
const marginMs = 10_000;

/**
 * Returns the member that must compare a fragment with the stored values first, because the ring changes. New owners lack the samples
 * from before the change until they have copied them. They would accept a second value, which might then replace the first (R4).
 * A timestamp in the future may be from before the change too. Current samples, which are most of the load, are not compared twice.
 *
 * A fragment that asks for no comparison also goes to that member, which could otherwise not compare a later value with it.
 *
 * @param nowMs - the cluster's time
 * @returns undefined if the new owners can compare it, or if no owner under the current ring is fit
 */
export function formerOwnerOf(
  { hostId, timestampMs, conflictCheck }: Fragment,
  { rings: { change }, topology }: Pick<RingView, "rings" | "topology">,
  isFit: (nodeId: string) => boolean,
  nowMs: number,
): string | undefined {
  if (change === undefined) return undefined;
  if (timestampMs > change.sinceMs + marginMs && timestampMs <= nowMs + marginMs) return undefined;
  const former = topology.inForce.owners(hostId, timestampMs);
  const next = topology.forWrites.owners(hostId, timestampMs);
  if (next.every((id) => former.includes(id))) return undefined;
  // An owner that stays gets the fragment anyway.
  const stayingId = former.find((id) => next.includes(id) && isFit(id));
  if (stayingId === undefined) return former.find(isFit);
  return conflictCheck === undefined ? undefined : stayingId;
}
