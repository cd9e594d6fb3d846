/** The layout of ketama, which most memcached clients use. It follows npm's `hashring`, including its rounding. */
import { md5 } from "js-md5";
import type { Member } from "./member.ts";

/** Each digest of a label gives this many points. */
const POINTS_PER_DIGEST = 4;

/** The points of a member of average weight in all implementations of ketama. */
const KETAMA_VNODES = 160;

/** The position of a key is the first four bytes of its MD5, little-endian, XOR the seed. */
export const ketama: { readonly name: string; position(key: string | Uint8Array, seed: number): number } = {
  name: "ketama",
  position: (key, seed) => digestOf(key).getInt32(0, true) ^ seed,
};

/** Returns the number of points of an average member, by default that of other implementations. @throws {RangeError} */
export function ketamaVnodes(vnodes: number = KETAMA_VNODES): number {
  if (vnodes % POINTS_PER_DIGEST === 0) return vnodes;
  throw new RangeError(`expected vnodes to be a multiple of ${POINTS_PER_DIGEST} with ketama, got ${vnodes}`);
}

/** Returns each member's number of points. It depends on the weights of all members, and may be 0 for a very light one. */
export function ketamaPointCounts(members: readonly Member[], vnodes: number): number[] {
  const weighted = members.filter(({ weight }) => weight > 0);
  const total = weighted.reduce((sum, { weight }) => sum + weight, 0);
  const digests = vnodes / POINTS_PER_DIGEST;
  return members.map(({ weight }) =>
    weight === 0 ? 0 : POINTS_PER_DIGEST * Math.floor((weight / total) * digests * weighted.length),
  );
}

/** Returns the unsorted positions of a member's points. The label `${id}-${i}` gives the points 4i to 4i + 3. */
export function ketamaPositions(id: string, count: number, seed: number): Uint32Array {
  const positions = new Uint32Array(count);
  for (let first = 0; first < count; first += POINTS_PER_DIGEST) {
    const digest = digestOf(`${id}-${first / POINTS_PER_DIGEST}`);
    for (let i = 0; i < POINTS_PER_DIGEST; i++) positions[first + i] = digest.getInt32(4 * i, true) ^ seed;
  }
  return positions;
}

function digestOf(key: string | Uint8Array): DataView {
  return new DataView(md5.arrayBuffer(typeof key === "string" ? key.toWellFormed() : key));
}
