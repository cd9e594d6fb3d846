import { RingError } from "./errors.ts";
import { compareUtf8 } from "./member.ts";
import type { Arc, HashRing } from "./ring.ts";

/** A range of the key space whose owners change. */
export interface Movement {
  /** First position. */
  readonly start: number;

  /** Last position, inclusive. */
  readonly end: number;

  /** The owners before the change, in bytewise order. Empty when the ring was empty. */
  readonly from: readonly string[];

  /** The owners after the change, in bytewise order. */
  readonly to: readonly string[];

  /** The members in `to` but not in `from`. The keys must be copied to them. */
  readonly gained: readonly string[];

  /** The members in `from` but not in `to`. They may delete the keys afterwards. */
  readonly lost: readonly string[];
}

/** A movement without its bounds, so that several ranges can share it. */
type Change = Omit<Movement, "start" | "end">;

/**
 * Returns the ranges whose owners differ between two rings. The ranges are ascending, disjoint and merged where possible.
 * Owners are compared as sets, so a change in their order alone is not a movement. No range wraps around: a change that
 * spans position 0 produces two ranges.
 *
 * O(points of both × replicas).
 *
 * @param replicas - number of owners of each key in both rings; defaults to each ring's `replicationFactor`
 * @throws {RingError} RING_INCOMPARABLE when hash, seed, `shardBucketMs` or `shardByHost` differ, because a key then has a different
 *   position in each ring
 * @throws {RangeError} when `replicas` is not an integer from 1 to 65,536
 */
export function plan(before: HashRing, after: HashRing, replicas?: number): Movement[] {
  for (const name of ["hash", "seed", "shardBucketMs", "shardByHost"] as const) {
    const [left, right] = [before.parameters[name], after.parameters[name]];
    if (left === right) continue;
    throw new RingError("RING_INCOMPARABLE", `expected rings of equal ${name}, got ${left} and ${right}`);
  }
  const movements: (Change & { start: number; end: number })[] = [];
  const changes = new ChangeTable();
  let lastChange: Change | undefined;
  for (const { start, end, from, to } of overlay(before.arcs(replicas), after.arcs(replicas))) {
    const change = changes.of(from, to);
    const last = movements.at(-1);
    if (change && last && change === lastChange) last.end = end;
    else if (change) movements.push({ start, end, ...change });
    lastChange = change;
  }
  return movements;
}

/**
 * Returns the movement that contains a position, or undefined when the position does not move. O(log movements).
 *
 * @param movements - the result of {@link plan}
 * @param position - from `ring.position(key)` or `ring.positionOfBucket(hostId, bucketStart)`
 */
export function movementAt(movements: readonly Movement[], position: number): Movement | undefined {
  let low = 0;
  let high = movements.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (movements[middle]!.end < position) low = middle + 1;
    else high = middle;
  }
  const found = movements[low];
  return found !== undefined && found.start <= position ? found : undefined;
}

/** Splits the key space at the arc boundaries of both lists. Each list covers the whole key space. */
function* overlay(
  before: readonly Arc[],
  after: readonly Arc[],
): Generator<{ start: number; end: number; from: readonly string[]; to: readonly string[] }> {
  let i = 0;
  let j = 0;
  let start = 0;
  while (i < before.length && j < after.length) {
    const [left, right] = [before[i]!, after[j]!];
    const end = Math.min(left.end, right.end);
    yield { start, end, from: left.owners, to: right.owners };
    if (left.end === end) i++;
    if (right.end === end) j++;
    start = end + 1;
  }
}

/** Interns {@link Change} objects by their pair of owner sets, so that equal changes can be compared by identity. */
class ChangeTable {
  readonly #byLists = new Map<readonly string[], Map<readonly string[], Change | undefined>>();
  readonly #bySets = new Map<string, Change>();

  /** Returns the change from one preference list to another, or undefined when both have the same members. */
  of(from: readonly string[], to: readonly string[]): Change | undefined {
    // Arcs share their lists, so most pairs are found by identity.
    const row = this.#byLists.get(from) ?? new Map<readonly string[], Change | undefined>();
    this.#byLists.set(from, row);
    if (row.has(to)) return row.get(to);
    const change = this.#create(from, to);
    row.set(to, change);
    return change;
  }

  #create(from: readonly string[], to: readonly string[]): Change | undefined {
    const change: Change = {
      from: from.toSorted(compareUtf8),
      to: to.toSorted(compareUtf8),
      gained: to.filter((id) => !from.includes(id)).sort(compareUtf8),
      lost: from.filter((id) => !to.includes(id)).sort(compareUtf8),
    };
    if (change.gained.length === 0 && change.lost.length === 0) return undefined;
    const name = JSON.stringify([change.from, change.to]);
    const known = this.#bySets.get(name);
    if (known) return known;
    this.#bySets.set(name, change);
    return change;
  }
}
