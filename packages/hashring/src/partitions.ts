import { assertInteger } from "./parameters.ts";
import type { HashRing } from "./ring.ts";

const MAX_PARTITIONS = 1_048_576;

/**
 * Gives each of a fixed number of partitions an owner. Every member gets its share by weight, rounded up or down. Partition `i` goes to the
 * first member with room, clockwise from the key `String(i)`, so processes with equal arguments get equal results.
 *
 * @param count - from 1 to 1,048,576
 * @param previous - an earlier result. Its partitions then stay with their owners as far as the shares allow, which moves the fewest.
 * @returns the id of each partition's owner
 * @throws {RangeError} when `count` is out of range or differs from the length of `previous`, or no member can own keys
 */
export function assignPartitions(ring: HashRing, count: number, previous?: readonly string[]): string[] {
  assertInteger("count", count, 1, MAX_PARTITIONS);
  if (previous !== undefined && previous.length !== count)
    throw new RangeError(`expected previous to have ${count} partitions, got ${previous.length}`);
  if (ring.placedMembers.length === 0)
    throw new RangeError("expected a ring with a member whose weight is above 0, got none");
  const quotas = new Quotas(ring, count);
  const take = (id: string): boolean => quotas.take(id);
  const kept = previous?.map(take);
  return Array.from({ length: count }, (_, i) =>
    kept?.[i] ? previous![i]! : ring.ownerWhere(String(i), take)!,
  );
}

/** What each member may still take: its share rounded down, and one more as long as the remainders last. */
class Quotas {
  readonly #left = new Map<string, number>();
  readonly #mayRoundUp = new Set<string>();
  #remainders: number;

  constructor({ placedMembers }: HashRing, count: number) {
    const totalWeight = placedMembers.reduce((sum, { weight }) => sum + weight, 0);
    this.#remainders = count;
    for (const { id, weight } of placedMembers) {
      const share = (count * weight) / totalWeight;
      // A whole share must stay whole despite the error of the division.
      const isWhole = Math.abs(share - Math.round(share)) < 1e-9;
      const least = isWhole ? Math.round(share) : Math.floor(share);
      this.#left.set(id, least);
      this.#remainders -= least;
      if (!isWhole) this.#mayRoundUp.add(id);
    }
  }

  /** Counts a partition for a member. @returns false if it has no room */
  take(id: string): boolean {
    const left = this.#left.get(id) ?? 0;
    if (left > 0) this.#left.set(id, left - 1);
    else if (this.#remainders > 0 && this.#mayRoundUp.delete(id)) this.#remainders--;
    else return false;
    return true;
  }
}
