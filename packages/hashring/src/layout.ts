/** Computes where the points of members are. */
import { RingError } from "./errors.ts";
import { ketama, ketamaPointCounts, ketamaPositions } from "./ketama.ts";
import { type Member, pointCount } from "./member.ts";
import type { RingParameters } from "./parameters.ts";
import { assertPointsFit, type Points } from "./points.ts";
import type { RingHash } from "./ring-hash.ts";

/** Two ids collide if this many of their labels do. */
const COMPARED_LABELS = 8;

/** Whether a change of the members leaves the points of the others as they are. */
export function hasIndependentPoints(hash: RingHash): boolean {
  return hash !== ketama;
}

/** Returns the number of points of each member. */
export function pointCounts(
  members: readonly Member[],
  { vnodes }: RingParameters,
  hash: RingHash,
): number[] {
  return hasIndependentPoints(hash)
    ? members.map((member) => pointCount(member, vnodes))
    : ketamaPointCounts(members, vnodes);
}

/** Returns the unsorted positions of the points of each member. @throws {RangeError} if there are too many */
export function layOut(
  members: readonly Member[],
  parameters: RingParameters,
  hash: RingHash,
): Uint32Array[] {
  const counts = pointCounts(members, parameters, hash);
  assertPointsFit(counts.reduce((sum, count) => sum + count, 0));
  const seed = parameters.seed | 0;
  return members.map(({ id }, index) =>
    hasIndependentPoints(hash)
      ? positionsOf(id, counts[index]!, hash, seed)
      : ketamaPositions(id, counts[index]!, seed),
  );
}

/**
 * Checks that no other member has all the points of one. That happens if their ids have the same hash, and leaves one without any key.
 *
 * @param index - of the member in `members`
 * @throws {RingError} RING_COLLIDING_IDS
 */
export function assertOwnPoints(
  index: number,
  members: readonly Member[],
  points: Points,
  position: (label: string) => number,
): void {
  const { id, weight } = members[index]!;
  if (weight === 0) return;
  const first = position(labelOf(id, 0));
  for (let point = points.at(first); points.positions[point] === first; point++) {
    const other = members[points.owners[point]!]!.id;
    if (other === id) continue;
    const labels = Array.from({ length: COMPARED_LABELS }, (_, i) => i);
    if (labels.some((i) => position(labelOf(id, i)) !== position(labelOf(other, i)))) continue;
    const ids = `${JSON.stringify(other)} and ${JSON.stringify(id)}`;
    throw new RingError(
      "RING_COLLIDING_IDS",
      `the ids ${ids} have the same hash, so one of them would own no key: rename one`,
    );
  }
}

function positionsOf(id: string, count: number, hash: RingHash, seed: number): Uint32Array {
  const positions = new Uint32Array(count);
  for (let i = 0; i < count; i++) positions[i] = hash.position(labelOf(id, i), seed);
  return positions;
}

function labelOf(id: string, point: number): string {
  return `${id}#${point}`;
}
