import { createRing, type HashRing, type MemberOptions, plan } from "@mon/hashring";

/** What adding or removing one broker would move. Shares are of the whole key space, and thus of one copy of all data. */
export interface RingPlan {
  readonly kind: "add" | "remove";
  readonly nodeId: string;
  /** The share that gets at least one new owner. */
  readonly share: number;
  /** The share that each broker receives. */
  readonly received: ReadonlyMap<string, number>;
  /** The number of copies afterwards, if it is lower than now. */
  readonly fewerCopies: number | undefined;
}

const KEY_SPACE = 2 ** 32;

export function planAddition(ring: HashRing, id: string, zone: string): RingPlan {
  return {
    kind: "add",
    nodeId: id,
    ...compare(ring, [...ring.members, { id, ...(zone !== "" && { zone }) }]),
  };
}

/** Returns a plan for each member, unless it is the only one. */
export function planRemovals(ring: HashRing): RingPlan[] {
  if (ring.size < 2) return [];
  return ring.members.map(({ id }) => ({
    kind: "remove",
    nodeId: id,
    ...compare(
      ring,
      ring.members.filter((other) => other.id !== id),
    ),
  }));
}

function compare(before: HashRing, members: readonly MemberOptions[]): Omit<RingPlan, "kind" | "nodeId"> {
  const after = createRing({ members, parameters: before.parameters, allowCollidingIds: true });
  const received = new Map<string, number>();
  let share = 0;
  for (const { start, end, gained } of plan(before, after)) {
    const part = (end - start + 1) / KEY_SPACE;
    if (gained.length > 0) share += part;
    for (const nodeId of gained) received.set(nodeId, (received.get(nodeId) ?? 0) + part);
  }
  const isShort = after.size < before.size && after.size < before.parameters.replicationFactor;
  return { share, received, fewerCopies: isShort ? after.size : undefined };
}
