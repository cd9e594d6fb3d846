import { signedCrc32 } from "./crc32.ts";
import { fmix32 } from "./murmur3.ts";
import { assertShardBucketMs } from "./parameters.ts";

/** The range of a JavaScript `Date`, in milliseconds before or after the epoch. */
const MAX_TIME_MS = 8_640_000_000_000_000;

/**
 * Returns the offset of a host's time buckets, which keeps hosts from all changing owner at the same moment. It is
 * `fmix32(signedCrc32(hostId)) mod shardBucketMs`, so 0 when `shardBucketMs` is 1. It does not depend on the ring's hash or
 * seed.
 *
 * @param shardBucketMs - 1 or a multiple of 3,600,000
 * @returns milliseconds, from 0 to shardBucketMs − 1
 * @throws {RangeError} when `shardBucketMs` is invalid
 */
export function bucketOffset(hostId: string, shardBucketMs: number): number {
  assertShardBucketMs(shardBucketMs);
  return remainder(fmix32(signedCrc32(hostId)), shardBucketMs);
}

/**
 * Returns the start of the bucket that contains `timestampMs`: `floor((t − o) / b) × b + o`, where `o` is the host's
 * {@link bucketOffset} and `b` is the bucket length. The result is exact, including before the epoch.
 *
 * @param timestampMs - integer milliseconds since the epoch
 * @param shardBucketMs - 1 or a multiple of 3,600,000
 * @returns milliseconds since the epoch, in (timestampMs − shardBucketMs, timestampMs]
 * @throws {RangeError} when `timestampMs` is not an integer in the range of a `Date`, or `shardBucketMs` is invalid
 */
export function bucketStart(hostId: string, timestampMs: number, shardBucketMs: number): number {
  assertShardBucketMs(shardBucketMs);
  return bucketStartOfHash(signedCrc32(hostId), timestampMs, shardBucketMs);
}

/**
 * Returns the shard key of a host's bucket, `${hostId}:${bucketStart}`. `owner(key)` returns the same member as
 * `ownerOfBucket(hostId, bucketStart)`.
 */
export function shardKey(hostId: string, bucketStart: number): string {
  assertBucketStart(bucketStart);
  return `${hostId}:${bucketStart}`;
}

/** Like {@link bucketStart}, for a caller that already has the host's CRC-32 and has validated `shardBucketMs`. */
export function bucketStartOfHash(hostCrc32: number, timestampMs: number, shardBucketMs: number): number {
  assertTime("timestampMs", timestampMs, MAX_TIME_MS);
  const offset = remainder(fmix32(hostCrc32), shardBucketMs);
  return timestampMs - remainder(timestampMs - offset, shardBucketMs);
}

/**
 * Returns the remainder of floored division, from 0 to modulus − 1. JavaScript's `%` would take longer than the rest of a
 * lookup.
 *
 * The result is exact, because rounding never carries the quotient up to the next integer n. The true quotient is at least
 * 1 / modulus below n, and the rounding error is at most n / 2⁵³. That error is smaller as long as n × modulus is below
 * 2⁵³, which holds for timestamps.
 */
function remainder(value: number, modulus: number): number {
  return value - Math.floor(value / modulus) * modulus;
}

/** @throws {RangeError} when `bucketStart` is not a safe integer */
export function assertBucketStart(bucketStart: number): void {
  assertTime("bucketStart", bucketStart, Number.MAX_SAFE_INTEGER);
}

function assertTime(name: string, timeMs: number, max: number): void {
  if (Number.isInteger(timeMs) && timeMs <= max && timeMs >= -max) return;
  const got = typeof timeMs === "number" ? timeMs : `${String(timeMs)} of type ${typeof timeMs}`;
  throw new RangeError(`expected ${name} to be integer milliseconds from ${-max} to ${max}, got ${got}`);
}
