import type { Member } from "./member.ts";
import type { Points } from "./points.ts";

/**
 * Walks the ring clockwise and picks distinct members, spread over zones.
 *
 * The first n distinct members clockwise may all be in one zone, and skipping zones that were already picked fails once n
 * exceeds the number of zones. The walk therefore runs in rounds. In round k each zone may have at most k picks, and the
 * round ends when no more picks fit that limit. With enough zones, one round is enough. With fewer, the picks are spread as
 * evenly as the zone sizes allow. Without zones, this is the plain clockwise walk.
 *
 * An instance reuses scratch arrays and is not reentrant. That is safe because no user code runs during a walk.
 */
export class PreferenceWalk {
  /** The picks of the last walk, in order; entries beyond the count it returned are stale. */
  readonly picked: Uint16Array;

  readonly #points: Points;
  readonly #zoneOf: Uint16Array;
  /** `#reachable[k]` is the number of members that can be picked with at most k picks per zone. */
  readonly #reachable: number[];
  readonly #taken: Uint8Array;
  readonly #picksOfZone: Uint16Array;

  /** @param placed - those of `members` that have points */
  constructor(points: Points, members: readonly Member[], placed: readonly Member[]) {
    const { zoneOf, zoneSizes } = numberZones(members);
    this.#points = points;
    this.#zoneOf = zoneOf;
    this.#reachable = reachableByLimit(numberZones(placed).zoneSizes);
    this.#taken = new Uint8Array(members.length);
    this.#picksOfZone = new Uint16Array(zoneSizes.length);
    this.picked = new Uint16Array(placed.length);
  }

  /**
   * Picks up to `n` members into {@link picked}, starting with point `start`.
   *
   * @returns the number of picks: `n`, or the number of members with points if that is smaller
   */
  from(start: number, n: number): number {
    const goal = Math.min(n, this.picked.length);
    let count = 0;
    for (let limit = 1; count < goal; limit++) {
      count = this.#round(start, count, Math.min(goal, this.#reachable[limit]!), limit);
    }
    // Undoing the few picks is much faster than clearing both arrays.
    for (let i = 0; i < count; i++) {
      this.#taken[this.picked[i]!] = 0;
      this.#picksOfZone[this.#zoneOf[this.picked[i]!]!] = 0;
    }
    return count;
  }

  #round(start: number, count: number, goal: number, zoneLimit: number): number {
    const { owners, length } = this.#points;
    for (let i = start; count < goal; i = i + 1 === length ? 0 : i + 1) {
      const member = owners[i]!;
      if (this.#taken[member] === 1) continue;
      const zone = this.#zoneOf[member]!;
      if (this.#picksOfZone[zone]! >= zoneLimit) continue;
      this.#taken[member] = 1;
      this.#picksOfZone[zone]!++;
      this.picked[count++] = member;
    }
    return count;
  }
}

/** Numbers the zones and counts their members. A member without a zone gets one of its own. */
function numberZones(members: readonly Member[]): { zoneOf: Uint16Array; zoneSizes: number[] } {
  const numbers = new Map<string, number>();
  const zoneOf = new Uint16Array(members.length);
  const zoneSizes: number[] = [];
  for (const [index, { zone }] of members.entries()) {
    const known = zone === undefined ? undefined : numbers.get(zone);
    const number = known ?? zoneSizes.push(0) - 1;
    if (zone !== undefined) numbers.set(zone, number);
    zoneOf[index] = number;
    zoneSizes[number]!++;
  }
  return { zoneOf, zoneSizes };
}

/** Computes `#reachable` in O(members). A zone of size s allows one more pick at each limit from 1 to s. */
function reachableByLimit(zoneSizes: readonly number[]): number[] {
  const reachable = [0];
  for (const size of zoneSizes) {
    for (let limit = 1; limit <= size; limit++) reachable[limit] = (reachable[limit] ?? 0) + 1;
  }
  for (let limit = 1; limit < reachable.length; limit++) reachable[limit]! += reachable[limit - 1]!;
  return reachable;
}
