import { assertOptions } from "./options-check.ts";
import { MAX_POINTS_PER_MEMBER } from "./parameters.ts";

/** A node that can own keys, as passed in by the caller. */
export interface MemberOptions {
  /**
   * Unique id: a well-formed string of 1 to 256 UTF-8 bytes. It determines the positions of the member's points, so a node
   * that rejoins with the same id gets the same keys back.
   */
  readonly id: string;

  /**
   * Share of the key space relative to the other members. Default 1. It sets the number of points, `round(vnodes × weight)`
   * but at least one, so steps finer than 1 / vnodes have no effect. A member of weight 0 has no points, and owns no keys.
   */
  readonly weight?: number;

  /**
   * The member's failure domain, such as a rack or a data centre. Copies of a key are spread over zones. By default, the
   * member is in a zone of its own.
   */
  readonly zone?: string;
}

/** A node on the ring, with defaults filled in. Frozen. */
export interface Member {
  readonly id: string;
  readonly weight: number;
  readonly zone?: string;
}

const MAX_NAME_BYTES = 256;
const encoder = new TextEncoder();

/**
 * Validates a member and fills in its defaults.
 *
 * @throws {TypeError} when a field is unknown, or has the wrong type
 * @throws {RangeError} when a field is out of range
 */
export function resolveMember(member: MemberOptions): Member {
  if (typeof member !== "object" || member === null) {
    throw new TypeError(`expected a member { id, weight?, zone? }, got ${String(member)}`);
  }
  const { id, weight = 1, zone } = member;
  assertName("member id", id);
  if ("vnodes" in member)
    throw new TypeError(
      `member ${id} has no field vnodes: set its weight, which multiplies parameters.vnodes`,
    );
  assertOptions(`member ${id}`, member, ["id", "weight", "zone"], "field");
  if (typeof weight !== "number") {
    throw new TypeError(`expected weight of ${id} to be a number, got ${typeof weight}`);
  }
  if (!(weight >= 0 && weight < Number.POSITIVE_INFINITY)) {
    throw new RangeError(`expected weight of ${id} to be finite and at least 0, got ${weight}`);
  }
  if (zone === undefined) return Object.freeze({ id, weight });
  assertName(`zone of ${id}`, zone);
  return Object.freeze({ id, weight, zone });
}

/**
 * Returns a member's number of points: `round(vnodes × weight)`, with halves rounded up, and at least one unless its weight is 0.
 *
 * @throws {RangeError} above {@link MAX_POINTS_PER_MEMBER}
 */
export function pointCount(member: Member, vnodes: number): number {
  const count = member.weight === 0 ? 0 : Math.max(1, Math.round(vnodes * member.weight));
  if (count <= MAX_POINTS_PER_MEMBER) return count;
  throw new RangeError(
    `expected vnodes × weight of ${member.id} to be at most ${MAX_POINTS_PER_MEMBER}, got ${vnodes} × ${member.weight}`,
  );
}

/**
 * Compares strings by their UTF-8 bytes, for use with `sort`. JavaScript's `<` compares UTF-16 code units, so unlike other
 * languages it sorts U+10000 and above before U+E000 to U+FFFF.
 */
export function compareUtf8(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const left = a.charCodeAt(i);
    const right = b.charCodeAt(i);
    if (left !== right) return byteOrderRank(left) - byteOrderRank(right);
  }
  return a.length - b.length;
}

/** Ranks surrogates above all other code units, because they encode the highest code points. */
function byteOrderRank(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}

function assertName(what: string, name: unknown): asserts name is string {
  if (typeof name !== "string") throw new TypeError(`expected ${what} to be a string, got ${typeof name}`);
  if (!name.isWellFormed())
    throw new RangeError(`expected ${what} to be well-formed Unicode, got a lone surrogate`);
  const { length } = encoder.encode(name);
  if (length < 1 || length > MAX_NAME_BYTES) {
    throw new RangeError(`expected ${what} to have 1 to ${MAX_NAME_BYTES} bytes, got ${length}`);
  }
}
