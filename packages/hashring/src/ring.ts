import { assertBucketStart, bucketStartOfHash } from "./bucket.ts";
import { signedCrc32OfBucket } from "./bucket-crc32.ts";
import { signedCrc32 } from "./crc32.ts";
import { RingError } from "./errors.ts";
import { pickAccepted } from "./filtered-walk.ts";
import { fingerprintOf } from "./fingerprint.ts";
import { ketama, ketamaVnodes } from "./ketama.ts";
import { assertOwnPoints, hasIndependentPoints, layOut, pointCounts } from "./layout.ts";
import { compareUtf8, type Member, type MemberOptions, pointCount, resolveMember } from "./member.ts";
import { checkOptions, checkSecondArgument } from "./options-check.ts";
import { assertInteger, MAX_MEMBERS, type RingParameters, resolveParameters } from "./parameters.ts";
import { Points } from "./points.ts";
import { PreferenceWalk } from "./preference.ts";
import { type RingHash, ringHashByName } from "./ring-hash.ts";
import { encodeRing, type RingRecord } from "./serialized-ring.ts";

/** Options of {@link createRing}. */
export interface RingOptions {
  /** The initial members, in any order. Default: none. */
  readonly members?: Iterable<MemberOptions>;

  /** Omitted parameters take their defaults. */
  readonly parameters?: Partial<RingParameters>;

  /** Custom hashes that `parameters.hash` may name in addition to the built-in ones. */
  readonly hashes?: readonly RingHash[];

  /** Accepts ids with the same hash, although only the smallest of them then owns keys. It is for a ring that is already in use. */
  readonly allowCollidingIds?: boolean;
}

/** A range of the key space whose keys all have the same owners. */
export interface Arc {
  /** First position. */
  readonly start: number;

  /** Last position, inclusive. */
  readonly end: number;

  /** Member ids in order of preference. Arcs with equal owners share one frozen array. */
  readonly owners: readonly string[];
}

/** What a ring passes on to those that are derived from it. */
interface RingSettings {
  readonly parameters: RingParameters;
  readonly hash: RingHash;
  readonly allowsCollidingIds: boolean;
}

/** Number of positions on the ring. They run from 0 to KEY_SPACE − 1. */
const KEY_SPACE = 2 ** 32;

/**
 * An immutable consistent-hash ring. It is a pure function of members and parameters, so it is identical on every machine.
 * Create one with {@link createRing}.
 *
 * A key's owner is the member of the first point at or clockwise after the key's position. {@link add} and {@link remove}
 * return new instances, so a ring never changes while it is in use.
 *
 * @see Karger et al., "Consistent Hashing and Random Trees", 1997. This implementation adds weights, zones, and a defined
 *   order for colliding points.
 */
export class HashRing {
  /** The members, sorted bytewise by id. The array is frozen. */
  readonly members: readonly Member[];

  /** The parameters with defaults filled in. The object is frozen. */
  readonly parameters: RingParameters;

  readonly #hash: RingHash;
  readonly #allowsCollidingIds: boolean;
  /** The seed as a signed 32-bit integer, which V8 can pass to the hash without allocating. */
  readonly #seed: number;
  readonly #points: Points;
  /** The ids of {@link members}, in the same order. */
  readonly #ids: readonly string[];
  #placed: readonly Member[] | undefined;
  #walk: PreferenceWalk | undefined;
  #fingerprint: string | undefined;

  private constructor(
    members: readonly Member[],
    { parameters, hash, allowsCollidingIds }: RingSettings,
    points: Points = Points.of(layOut(members, parameters, hash)),
  ) {
    this.members = Object.freeze(members);
    this.parameters = parameters;
    this.#hash = hash;
    this.#allowsCollidingIds = allowsCollidingIds;
    this.#seed = parameters.seed | 0;
    this.#points = points;
    this.#ids = members.map(({ id }) => id);
  }

  /** See {@link createRing}. */
  static create(options: RingOptions = {}): HashRing {
    checkOptions(options);
    const { members = [], parameters: given, hashes, allowCollidingIds = false } = options;
    const resolved = resolveParameters(given);
    const hash = ringHashByName(resolved.hash, hashes);
    const parameters =
      hash === ketama ? resolveParameters({ ...given, vnodes: ketamaVnodes(given?.vnodes) }) : resolved;
    const sorted = Array.from(members, resolveMember).sort((a, b) => compareUtf8(a.id, b.id));
    for (let i = 1; i < sorted.length; i++) {
      if (sorted[i]!.id === sorted[i - 1]!.id) throw duplicate(sorted[i]!.id);
    }
    assertMemberCount(sorted.length);
    const ring = new HashRing(sorted, { parameters, hash, allowsCollidingIds: allowCollidingIds });
    for (let i = 0; i < sorted.length; i++) ring.#assertOwnPoints(i);
    return ring;
  }

  /** The members that can own keys, in the order of {@link members}. The others have no points, usually because their weight is 0. */
  get placedMembers(): readonly Member[] {
    if (this.#placed === undefined) {
      const counts = pointCounts(this.members, this.parameters, this.#hash);
      this.#placed = Object.freeze(this.members.filter((_, index) => counts[index]! > 0));
    }
    return this.#placed;
  }

  /** Number of members. */
  get size(): number {
    return this.members.length;
  }

  /**
   * A 64-bit digest of the parameters, members and points, as 16 hexadecimal digits. Processes compare it to check that
   * they use the same ring. docs/formats/ring.md specifies it. It is computed on first use, in O(points).
   */
  get fingerprint(): string {
    this.#fingerprint ??= fingerprintOf(this.#record(), this.#points);
    return this.#fingerprint;
  }

  /** Returns whether a member has this id. O(log members). */
  has(id: string): boolean {
    const index = this.#indexOf(id);
    return this.members[index]?.id === id;
  }

  /**
   * Returns a ring with `member` added. The only keys that change owner are those that the new member owns. O(points),
   * because existing points are not sorted again. With ketama, the ring is built again, and other keys may move too.
   *
   * @throws {RingError} RING_DUPLICATE_MEMBER when the id is taken; to change a weight or a zone, remove and add. RING_COLLIDING_IDS
   *   when another id has the same hash
   * @throws {TypeError | RangeError} when a field of the member is not valid
   */
  add(member: MemberOptions): HashRing {
    const resolved = resolveMember(member);
    const index = this.#indexOf(resolved.id);
    if (this.members[index]?.id === resolved.id) throw duplicate(resolved.id);
    assertMemberCount(this.size + 1);
    const points = hasIndependentPoints(this.#hash)
      ? this.#points.withMember(index, layOut([resolved], this.parameters, this.#hash)[0]!.sort())
      : undefined;
    const ring = new HashRing(this.members.toSpliced(index, 0, resolved), this.#settings(), points);
    ring.#assertOwnPoints(index);
    return ring;
  }

  /**
   * Returns a ring without the given member. The only keys that change owner are those that it owned. O(points).
   *
   * @throws {RingError} RING_UNKNOWN_MEMBER when no member has this id
   */
  remove(id: string): HashRing {
    const index = this.#indexOf(id);
    const member = this.members[index];
    if (member?.id !== id) {
      throw new RingError("RING_UNKNOWN_MEMBER", `expected the id of a member, got ${JSON.stringify(id)}`);
    }
    const points = hasIndependentPoints(this.#hash)
      ? this.#points.withoutMember(index, pointCount(member, this.parameters.vnodes))
      : undefined;
    return new HashRing(this.members.toSpliced(index, 1), this.#settings(), points);
  }

  /**
   * Returns the position of a key, from 0 to 2³² − 1.
   *
   * @param key - a string is hashed as its UTF-8 bytes
   */
  position(key: string | Uint8Array): number {
    return this.#hash.position(key, this.#seed) >>> 0;
  }

  /** Returns the position of the key `${hostId}:${bucketStart}`. With a built-in hash, the string is never built. */
  positionOfBucket(hostId: string, bucketStart: number): number {
    return this.#positionOfBucket(hostId, bucketStart) >>> 0;
  }

  /**
   * Returns the member that owns a key, or undefined when the ring is empty. Apart from hashing the key, it takes expected
   * O(1) time. It does not allocate.
   *
   * @param key - a string is hashed as its UTF-8 bytes
   * @example
   * createRing({ members: [{ id: "a" }, { id: "b" }] }).owner("session:42");
   */
  owner(key: string | Uint8Array): string | undefined {
    return this.#ownerAt(this.#hash.position(key, this.#seed));
  }

  /**
   * Returns the member that owns a host's report at a timestamp. It equals `owner(shardKey(hostId, bucketStart(…)))`, but
   * with a built-in hash it builds no string and does not allocate.
   *
   * @param timestampMs - integer milliseconds since the epoch
   * @throws {RangeError} when `timestampMs` is not an integer in the range of a `Date`
   */
  ownerOf(hostId: string, timestampMs: number): string | undefined {
    return this.#ownerAt(this.#positionOf(hostId, timestampMs));
  }

  /**
   * Returns the member that owns the host's bucket with the given start. It equals `owner(shardKey(hostId, bucketStart))`,
   * but with a built-in hash it builds no string and does not allocate.
   *
   * @param bucketStart - a result of the `bucketStart` function; it is not rounded to a bucket boundary
   * @throws {RangeError} when `bucketStart` is not a safe integer
   */
  ownerOfBucket(hostId: string, bucketStart: number): string | undefined {
    return this.#ownerAt(this.#positionOfBucket(hostId, bucketStart));
  }

  /**
   * Returns a key's preference list: `n` distinct members, starting with the owner. They are in distinct zones if there are
   * at least `n` zones, and otherwise spread as evenly as the zone sizes allow. The list is shorter than `n` when the ring
   * has fewer members. The caller may modify the array.
   *
   * @param n - from 1 to 65,536; default is the ring's `replicationFactor`
   * @throws {RangeError} when `n` is out of range
   */
  owners(key: string | Uint8Array, n: number = this.parameters.replicationFactor): string[] {
    return this.#ownersAt(this.#hash.position(key, this.#seed), n);
  }

  /**
   * Returns the first member clockwise from a key that `accepts`, or undefined if there is none. The keys of a member that is skipped
   * spread over the others, and no other key moves. With ketama and unequal weights, the result may differ from that of a ring
   * without the skipped members, because such a ring has other points.
   *
   * @param accepts - is called at most once for each member, in the order of preference
   * @example
   * ring.ownerWhere("session:42", (id) => !sick.has(id));
   */
  ownerWhere(key: string | Uint8Array, accepts: (id: string) => boolean): string | undefined {
    return this.ownersWhere(key, accepts, 1)[0];
  }

  /** Like {@link owners}, among the members that `accepts`; see {@link ownerWhere}. */
  ownersWhere(
    key: string | Uint8Array,
    accepts: (id: string) => boolean,
    n: number = this.parameters.replicationFactor,
  ): string[] {
    assertCopies(n);
    const position = this.#hash.position(key, this.#seed);
    return pickAccepted(this.#points, this.members, this.placedMembers, position, n, accepts);
  }

  /** Like {@link owners}, for a host's report at a timestamp. It also throws the errors of {@link ownerOf}. */
  ownersOf(hostId: string, timestampMs: number, n: number = this.parameters.replicationFactor): string[] {
    return this.#ownersAt(this.#positionOf(hostId, timestampMs), n);
  }

  /** Like {@link owners}, for the host's bucket with the given start. It also throws the errors of {@link ownerOfBucket}. */
  ownersOfBucket(
    hostId: string,
    bucketStart: number,
    n: number = this.parameters.replicationFactor,
  ): string[] {
    return this.#ownersAt(this.#positionOfBucket(hostId, bucketStart), n);
  }

  /**
   * Returns the exact share of the key space that each member owns, in the order of {@link members}. The shares sum to 1.
   * O(points).
   */
  shares(): Map<string, number> {
    const { positions, owners, length } = this.#points;
    const widths = new Float64Array(this.size);
    if (length > 0) {
      let previous = positions[length - 1]! - KEY_SPACE;
      for (let i = 0; i < length; i++) {
        widths[owners[i]!]! += positions[i]! - previous;
        previous = positions[i]!;
      }
    }
    return new Map(this.members.map(({ id }, index) => [id, widths[index]! / KEY_SPACE]));
  }

  /**
   * Returns the whole key space as ascending, contiguous arcs, each with its `n` owners. Adjacent arcs have different
   * owners. It takes O(points × n), or more with few zones, so use it for planning and not for each request.
   *
   * @param n - from 1 to 65,536; default is the ring's `replicationFactor`
   */
  arcs(n: number = this.parameters.replicationFactor): Arc[] {
    assertCopies(n);
    const { positions, length } = this.#points;
    const arcs: { start: number; end: number; owners: readonly string[] }[] = [];
    const shared = new Map<string, readonly string[]>();
    const walk = this.#preferenceWalk();
    const append = (end: number, point: number): void => {
      const last = arcs.at(-1);
      const start = last === undefined ? 0 : last.end + 1;
      if (end < start) return;
      const picked = walk.picked.subarray(0, length === 0 ? 0 : walk.from(point, n));
      const name = picked.join();
      const owners = shared.get(name) ?? Object.freeze(Array.from(picked, (index) => this.#ids[index]!));
      shared.set(name, owners);
      if (last?.owners === owners) last.end = end;
      else arcs.push({ start, end, owners });
    };
    for (let i = 0; i < length; i++) append(positions[i]!, i);
    append(KEY_SPACE - 1, 0);
    return arcs;
  }

  /**
   * Returns the members, parameters, format version and fingerprint as canonical JSON, which `deserializeRing` parses.
   * Equal rings produce equal strings.
   */
  serialize(): string {
    return encodeRing(this.#record(), this.fingerprint);
  }

  #settings(): RingSettings {
    return { parameters: this.parameters, hash: this.#hash, allowsCollidingIds: this.#allowsCollidingIds };
  }

  #assertOwnPoints(index: number): void {
    if (!this.#allowsCollidingIds && hasIndependentPoints(this.#hash))
      assertOwnPoints(index, this.members, this.#points, (label) => this.position(label));
  }

  #record(): RingRecord {
    return { parameters: this.parameters, members: this.members };
  }

  /** Returns the index of `id` in {@link members}, or its insertion point if it is absent. */
  #indexOf(id: string): number {
    let low = 0;
    let high = this.members.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareUtf8(this.members[middle]!.id, id) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  // The next three methods pass a timestamp as two small integers to avoid an allocation; see signedCrc32OfBucket.

  #positionOf(hostId: string, timestampMs: number): number {
    const hostCrc32 = signedCrc32(hostId);
    const bucketStart = bucketStartOfHash(hostCrc32, timestampMs, this.parameters.shardBucketMs);
    if (this.parameters.shardByHost) return this.#positionOfParts(hostId, hostCrc32, 0, 0);
    const high = Math.trunc(bucketStart / 1e8) | 0;
    return this.#positionOfParts(hostId, hostCrc32, high, (bucketStart - high * 1e8) | 0);
  }

  #positionOfBucket(hostId: string, bucketStart: number): number {
    assertBucketStart(bucketStart);
    if (this.parameters.shardByHost) return this.#positionOfParts(hostId, signedCrc32(hostId), 0, 0);
    const high = Math.trunc(bucketStart / 1e8) | 0;
    return this.#positionOfParts(hostId, signedCrc32(hostId), high, (bucketStart - high * 1e8) | 0);
  }

  #positionOfParts(hostId: string, hostCrc32: number, high: number, low: number): number {
    return this.#hash.positionOfCrc32 === undefined
      ? this.#hash.position(`${hostId}:${high * 1e8 + low}`, this.#seed)
      : this.#hash.positionOfCrc32(signedCrc32OfBucket(hostCrc32, high, low), this.#seed);
  }

  #ownerAt(position: number): string | undefined {
    if (this.#points.length === 0) return undefined;
    return this.#ids[this.#points.memberAt(position)];
  }

  #ownersAt(position: number, n: number): string[] {
    assertCopies(n);
    if (this.#points.length === 0) return [];
    const walk = this.#preferenceWalk();
    const count = walk.from(this.#points.at(position), n);
    const owners = new Array<string>(count);
    for (let i = 0; i < count; i++) owners[i] = this.#ids[walk.picked[i]!]!;
    return owners;
  }

  #preferenceWalk(): PreferenceWalk {
    this.#walk ??= new PreferenceWalk(this.#points, this.members, this.placedMembers);
    return this.#walk;
  }
}

/**
 * Builds a ring in O(points × log points). For later changes, {@link HashRing.add} and {@link HashRing.remove} are cheaper
 * and give the same result.
 *
 * @throws {RingError} RING_DUPLICATE_MEMBER, RING_COLLIDING_IDS, RING_UNKNOWN_HASH
 * @throws {TypeError} when a field is unknown, or has the wrong type
 * @throws {RangeError} when a value is out of range, or the ring would exceed 65,536 members or 4,194,304 points
 */
export function createRing(options?: RingOptions): HashRing;
export function createRing(options?: RingOptions, misplaced?: unknown): HashRing {
  checkSecondArgument(misplaced);
  return HashRing.create(options);
}

function duplicate(id: string): RingError {
  return new RingError("RING_DUPLICATE_MEMBER", `expected each member once, got ${JSON.stringify(id)} again`);
}

function assertMemberCount(count: number): void {
  if (count > MAX_MEMBERS) throw new RangeError(`expected at most ${MAX_MEMBERS} members, got ${count}`);
}

function assertCopies(n: number): void {
  assertInteger("n", n, 1, MAX_MEMBERS);
}
