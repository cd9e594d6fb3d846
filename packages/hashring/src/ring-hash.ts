import { signedCrc32 } from "./crc32.ts";
import { RingError } from "./errors.ts";
import { ketama } from "./ketama.ts";
import { signedFmix32, signedMurmur3 } from "./murmur3.ts";

/**
 * A function from keys to positions on the ring, the integers from 0 to 2³² − 1.
 *
 * The same function hashes keys and the labels of points (`${id}#${i}`). It must be pure, and identical on every machine
 * that shares the ring. Results are taken modulo 2³².
 */
export interface RingHash {
  /** The non-empty name by which `RingParameters.hash` selects this hash. */
  readonly name: string;

  /**
   * @param key - a string is hashed as its UTF-8 bytes
   * @param seed - the ring's seed, converted to a signed 32-bit integer
   */
  position(key: string | Uint8Array, seed: number): number;

  /**
   * Computes `position(key, seed)` from the key's CRC-32. Implement it if the hash depends only on that CRC. The ring can
   * then look up a host's bucket without building the key string.
   *
   * @param crc32 - a signed 32-bit integer
   */
  positionOfCrc32?(crc32: number, seed: number): number;
}

/**
 * The default hash: CRC-32, XOR with the seed, then `fmix32`. CRC-32 alone is linear, so similar labels get
 * correlated positions, which makes the members' shares uneven.
 */
const mixedCrc32: RingHash = {
  name: "crc32-fmix32",
  position: (key, seed) => signedFmix32(signedCrc32(key) ^ seed),
  positionOfCrc32: (crc32, seed) => signedFmix32(crc32 ^ seed),
};

/** Plain CRC-32 XOR the seed, for compatibility with other systems that use it. */
const plainCrc32: RingHash = {
  name: "crc32",
  position: (key, seed) => signedCrc32(key) ^ seed,
  positionOfCrc32: (crc32, seed) => crc32 ^ seed,
};

/** A custom hash with one of these names takes precedence, because such names are common, and its ring must keep its owners. */
const commonHashes: readonly RingHash[] = [{ name: "murmur3", position: signedMurmur3 }, ketama];

/**
 * Finds a hash by its name.
 *
 * @throws {RingError} RING_UNKNOWN_HASH when neither the built-in ones nor `more` have it
 */
export function ringHashByName(name: string, more: readonly RingHash[] = []): RingHash {
  const candidates = [mixedCrc32, plainCrc32, ...more, ...commonHashes];
  const found = candidates.find((hash) => hash.name === name);
  if (found) return found;
  const names = candidates.map((hash) => hash.name).join(", ");
  throw new RingError(
    "RING_UNKNOWN_HASH",
    `expected hash to be one of ${names}, got ${JSON.stringify(name)}`,
  );
}
