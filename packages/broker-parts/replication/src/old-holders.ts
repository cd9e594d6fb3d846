import type { RingChange } from "@mon/cluster";
import type { Rings } from "./rings.ts";

/** Returns the members that may hold older data: those of the current ring, and those of past rings until they are cleared. */
export function oldHolders({ ring, past }: Rings): Set<string> {
  return new Set([...ring.members.map(({ id }) => id), ...past.flatMap(({ uncleared }) => uncleared)]);
}

/** Whether a member is dead and being removed. Copying does not wait for it, and data that only it held is lost. */
export function isGone({ members, wishes = [] }: Rings, { wish }: RingChange, nodeId: string): boolean {
  const state = members.get(nodeId)?.state;
  if (state === undefined) return true;
  const isRemoved = [wish, ...wishes].some((each) => each.kind === "remove" && each.nodeId === nodeId);
  // A dead member returns to `joining` when the change that added it is aborted.
  return isRemoved && (state === "down" || state === "joining");
}
