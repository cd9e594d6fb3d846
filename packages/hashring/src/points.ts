import { MAX_POINTS } from "./parameters.ts";

/**
 * The points of a ring, sorted by (position, member). Instances are immutable: adding or removing a member creates a new
 * one in a single merge pass.
 *
 * A binary search mispredicts about half of its branches, and over thousands of points it takes longer than hashing the
 * key. Lookups therefore use a table that divides the key space into slices so narrow that most contain no point, and
 * caches the owner of each slice. The table is filled lazily, so that changing the ring costs only the merge.
 *
 * Members are indexes into the ring's member list, which is sorted bytewise by id. When points collide, the first one
 * therefore belongs to the smallest id. The others own no keys, but come next in a preference walk.
 */
export class Points {
  /** In ascending order. Equal neighbours are hash collisions. */
  readonly positions: Uint32Array;

  /** `owners[i]` is the member that the point at `positions[i]` belongs to. */
  readonly owners: Uint16Array;

  /**
   * The lookup table, with one entry for each slice:
   * - 0: not computed yet.
   * - m + 1: the slice contains no point, and member m owns all of it.
   * - ~i: the first point in the slice is i.
   *
   * It is only a cache and never affects results. It uses the smallest element type that fits, because it is accessed
   * randomly and should stay in the CPU cache.
   */
  readonly #slices: Int16Array | Int32Array;

  /** Right shift that turns a position into its slice index. There are 2^(32 − #sliceShift) slices of equal size. */
  readonly #sliceShift: number;

  private constructor(positions: Uint32Array, owners: Uint16Array) {
    this.positions = positions;
    this.owners = owners;
    this.#sliceShift = 32 - sliceBits(positions.length);
    const slices = 2 ** (32 - this.#sliceShift);
    this.#slices = positions.length < 32_768 ? new Int16Array(slices) : new Int32Array(slices);
  }

  /**
   * Builds the sorted points of all members. O(points × log points).
   *
   * @param positionsOf - the positions of each member, by index, in any order; at most {@link MAX_POINTS} in all
   */
  static of(positionsOf: readonly Uint32Array[]): Points {
    const length = positionsOf.reduce((sum, positions) => sum + positions.length, 0);
    // Position and member (48 bits) fit exactly in a double, and a Float64Array sorts without a comparator callback.
    const sorted = new Float64Array(length);
    let next = 0;
    for (const [member, positions] of positionsOf.entries()) {
      for (const position of positions) sorted[next++] = position * 65_536 + member;
    }
    sorted.sort();
    const positions = new Uint32Array(length);
    const owners = new Uint16Array(length);
    for (let i = 0; i < length; i++) {
      const key = sorted[i]!;
      positions[i] = Math.floor(key / 65_536);
      owners[i] = key % 65_536;
    }
    return new Points(positions, owners);
  }

  get length(): number {
    return this.positions.length;
  }

  /**
   * Returns the index of the first point at or after `position`, wrapping around to 0 at the end of the key space. Of
   * colliding points, it returns the first. The ring must not be empty. O(log points).
   */
  at(position: number): number {
    const point = this.#search(position, 0, this.length);
    return point === this.length ? 0 : point;
  }

  /**
   * Returns the member that owns `position`. It takes expected O(1) time unless points greatly outnumber slices, and O(log
   * points) on the first lookup in a slice.
   *
   * @param position - a 32-bit position, signed or unsigned
   */
  memberAt(position: number): number {
    const slice = position >>> this.#sliceShift;
    let known = this.#slices[slice]!;
    if (known === 0) known = this.#fillSlice(slice);
    if (known > 0) return known - 1;
    const { positions, owners, length } = this;
    const unsigned = position >>> 0;
    // Whether the position is past the slice's first point is unpredictable, so the comparison is added instead of branched
    // on. Few slices contain a second point.
    let point = ~known;
    point += +(positions[point]! < unsigned);
    if (point < length && positions[point]! < unsigned) point = this.#searchNear(position, point + 1);
    return owners[point === length ? 0 : point]!;
  }

  /**
   * Returns a copy with one member added. O(points).
   *
   * @param member - index of the new member; existing indexes from there on increase by one
   * @param newPositions - in ascending order
   * @throws {RangeError} beyond {@link MAX_POINTS}
   */
  withMember(member: number, newPositions: Uint32Array): Points {
    const length = this.length + newPositions.length;
    assertPointsFit(length);
    const positions = new Uint32Array(length);
    const owners = new Uint16Array(length);
    let copied = 0;
    for (let added = 0; added < newPositions.length; added++) {
      const position = newPositions[added]!;
      const end = this.#insertionPoint(position, member);
      positions.set(this.positions.subarray(copied, end), copied + added);
      copyRenumberedOwners(this.owners, owners, copied, end, added, member);
      positions[end + added] = position;
      owners[end + added] = member;
      copied = end;
    }
    positions.set(this.positions.subarray(copied), copied + newPositions.length);
    copyRenumberedOwners(this.owners, owners, copied, this.length, newPositions.length, member);
    return new Points(positions, owners);
  }

  /**
   * Returns a copy with one member removed. Higher member indexes decrease by one. O(points).
   *
   * @param count - how many points the member has
   */
  withoutMember(member: number, count: number): Points {
    const { positions, owners } = this;
    const keptLength = this.length - count;
    const keptPositions = new Uint32Array(keptLength);
    const keptOwners = new Uint16Array(keptLength);
    // Owners are in random order, so a branch on them would be mispredicted and dominate this loop. Instead, every point is
    // copied, and a point of the removed member is overwritten by the next one.
    for (let i = 0, kept = 0; kept < keptLength; i++) {
      const owner = owners[i]!;
      keptPositions[kept] = positions[i]!;
      // Subtracts one if owner > member, without a branch.
      keptOwners[kept] = owner - ((member - owner) >>> 31);
      kept += +(owner !== member);
    }
    return new Points(keptPositions, keptOwners);
  }

  /** Computes, caches and returns the lookup table entry of a slice. */
  #fillSlice(slice: number): number {
    const first = this.at(slice << this.#sliceShift);
    const isInside = this.positions[first]! >>> this.#sliceShift === slice;
    const entry = isInside ? ~first : this.owners[first]! + 1;
    this.#slices[slice] = entry;
    return entry;
  }

  /** Galloping search that starts at point `low`. It takes O(log d) steps, where d is the distance to the result. */
  #searchNear(position: number, low: number): number {
    const { positions, length } = this;
    const unsigned = position >>> 0;
    let distance = 1;
    while (low + distance < length && positions[low + distance]! < unsigned) distance *= 2;
    return this.#search(position, low + (distance >>> 1), Math.min(low + distance, length));
  }

  /** Binary search for the first point in [low, high) at or after `position`. Returns `high` when there is none. */
  #search(position: number, low: number, high: number): number {
    const positions = this.positions;
    const unsigned = position >>> 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (positions[middle]! < unsigned) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the index at which a new point must be inserted to keep the (position, member) order. */
  #insertionPoint(position: number, member: number): number {
    const { positions, owners, length } = this;
    let i = this.#search(position, 0, length);
    while (i < length && positions[i] === position && owners[i]! < member) i++;
    return i;
  }
}

/** Copies `from[start]` to `from[end - 1]` into `to`, offset by `shift`, and increments member indexes ≥ `member`. */
function copyRenumberedOwners(
  from: Uint16Array,
  to: Uint16Array,
  start: number,
  end: number,
  shift: number,
  member: number,
): void {
  for (let i = start; i < end; i++) {
    const owner = from[i]!;
    // Adds one if owner ≥ member, without a branch.
    to[i + shift] = owner + ((member - 1 - owner) >>> 31);
  }
}

/** @throws {RangeError} beyond {@link MAX_POINTS} */
export function assertPointsFit(count: number): void {
  if (count > MAX_POINTS)
    throw new RangeError(`expected at most ${MAX_POINTS} points on a ring, got ${count}`);
}

/** Returns log2 of the number of slices: 8 to 16 slices per point, clamped to between 2^8 and 2^16 slices. */
function sliceBits(length: number): number {
  return Math.min(16, Math.max(8, 35 - Math.clz32(length)));
}
