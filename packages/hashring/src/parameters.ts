/**
 * Settings that all processes sharing a ring must agree on: rings with different parameters assign the same key to
 * different members. They are plain data, so that they can be replicated with the cluster state.
 */
export interface RingParameters {
  /**
   * Number of points for a member of weight 1. Default 150, or 160 with ketama; 1 to 10,000. The relative deviation of the members' shares
   * falls with its square root (about 8 % at 150). Memory use and the time to change the ring grow linearly.
   */
  readonly vnodes: number;

  /** Name of the hash for members and keys: `crc32-fmix32` (default), `crc32`, `murmur3`, `ketama`, or a custom one passed in `hashes`. */
  readonly hash: string;

  /** Mixed into each position, so that rings with the same members can differ. Default 0; unsigned 32-bit integer. */
  readonly seed: number;

  /**
   * How long a host's reports stay with one owner, in milliseconds. Default 3,600,000. It is either 1, which gives each
   * timestamp its own key, or a multiple of 3,600,000 up to 366 days. Long buckets keep range reads on one member, and
   * short ones move a busy host's load to another member sooner.
   */
  readonly shardBucketMs: number;

  /** Number of owners of a key when the caller does not specify one. Default 1; 1 to 255. */
  readonly replicationFactor: number;
  /**
   * Keeps all reports of a host with the same owners: their key is `${hostId}:0`, and `shardBucketMs` has no effect. Default false. A
   * ring's own parameters have this field only if it is true.
   */
  readonly shardByHost?: boolean;
}

/** The default ring parameters. */
export const defaults: RingParameters = Object.freeze({
  vnodes: 150,
  hash: "crc32-fmix32",
  seed: 0,
  shardBucketMs: 3_600_000,
  replicationFactor: 1,
});

/** Maximum number of members. Owners are stored as 16-bit indexes. */
export const MAX_MEMBERS = 65_536;

/** Maximum number of points of one member. */
export const MAX_POINTS_PER_MEMBER = 65_536;

/** Maximum number of points of a ring. At this size its arrays take 24 MB. */
export const MAX_POINTS = 4_194_304;

const HOUR_MS = 3_600_000;
const MAX_SHARD_BUCKET_MS = 366 * 24 * HOUR_MS;

/**
 * Fills in defaults and validates every field. It does not check that `hash` names a known hash.
 *
 * @throws {TypeError} when a field has the wrong type
 * @throws {RangeError} when a number is out of its range
 */
export function resolveParameters(parameters: Partial<RingParameters> = {}): RingParameters {
  const {
    vnodes = defaults.vnodes,
    hash = defaults.hash,
    seed = defaults.seed,
    shardBucketMs = defaults.shardBucketMs,
    replicationFactor = defaults.replicationFactor,
    shardByHost = false,
  } = parameters;
  assertInteger("vnodes", vnodes, 1, 10_000);
  if (typeof hash !== "string") throw new TypeError(`expected hash to be a name, got ${typeof hash}`);
  assertInteger("seed", seed, 0, 0xffffffff);
  assertShardBucketMs(shardBucketMs);
  assertInteger("replicationFactor", replicationFactor, 1, 255);
  if (typeof shardByHost !== "boolean")
    throw new TypeError(`expected shardByHost to be a boolean, got ${typeof shardByHost}`);
  // `>>> 0` turns -0, which passes validation, into 0. Otherwise Object.is would see equal parameters as different.
  return Object.freeze({
    vnodes,
    hash,
    seed: seed >>> 0,
    shardBucketMs,
    replicationFactor,
    ...(shardByHost && { shardByHost }),
  });
}

/**
 * @throws {TypeError} when it is not a number
 * @throws {RangeError} when it is neither 1 nor a multiple of 3,600,000 up to 366 days
 */
export function assertShardBucketMs(shardBucketMs: number): void {
  if (shardBucketMs === 1) return;
  assertInteger("shardBucketMs", shardBucketMs, 1, MAX_SHARD_BUCKET_MS);
  if (shardBucketMs % HOUR_MS !== 0) {
    throw new RangeError(`expected shardBucketMs to be 1 or a multiple of ${HOUR_MS}, got ${shardBucketMs}`);
  }
}

/**
 * @throws {TypeError} when `value` is not a number
 * @throws {RangeError} when it is not an integer from `min` to `max`
 */
export function assertInteger(name: string, value: number, min: number, max: number): void {
  if (typeof value !== "number") throw new TypeError(`expected ${name} to be a number, got ${typeof value}`);
  if (!Number.isInteger(value) || value < min || value > max) {
    throw new RangeError(`expected ${name} to be an integer from ${min} to ${max}, got ${value}`);
  }
}
