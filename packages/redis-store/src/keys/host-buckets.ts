import { blockMs, blockStart } from "@mon/store";

/** @throws {RangeError} when buckets of this length would straddle blocks */
export function assertBucketMs(bucketMs: number): void {
  if (Number.isInteger(bucketMs) && bucketMs >= 1 && blockMs % bucketMs === 0) return;
  throw new RangeError(`expected bucketMs to divide ${blockMs}, got ${bucketMs}`);
}

/**
 * Computes the buckets of one host. A bucket is an interval of `bucketMs` whose fragments share a hash. Buckets have the same
 * offset as the host's blocks (R6), so that each lies within one block.
 */
export class HostBuckets {
  readonly bucketMs: number;
  /** The offset of the host's blocks and buckets from the full hour. */
  readonly #offsetMs: number;

  constructor(hostId: string, bucketMs: number) {
    this.bucketMs = bucketMs;
    this.#offsetMs = blockStart(hostId, blockMs) % blockMs;
  }

  /** Returns the start of the bucket that contains a timestamp. */
  startOf(timestampMs: number): number {
    return timestampMs - remainder(timestampMs - this.#offsetMs, this.bucketMs);
  }

  /** Returns the start of the block that contains a timestamp. */
  blockOf(timestampMs: number): number {
    return timestampMs - remainder(timestampMs - this.#offsetMs, blockMs);
  }
}

/** Returns the remainder of floored division. It is faster than `%`, and exact for timestamps with a modulus of up to an hour. */
function remainder(value: number, modulus: number): number {
  return value - Math.floor(value / modulus) * modulus;
}
