import { bucketStart, type HashRing, shardKey } from "@mon/hashring";
import { isHostId } from "../hosts/host-id.ts";

/** Whose a host's reports of one time are. */
export interface KeyOwner {
  /** `hostId:bucketStart`, which is placed on the ring. */
  readonly key: string;
  /** From 0 to 2³² − 1. */
  readonly position: number;
  /** The brokers that store it, the owner first; empty when the ring is. */
  readonly owners: readonly string[];
  /** When it goes to the next ones, in milliseconds since the Unix epoch. */
  readonly untilMs: number;
  /** The brokers that store the next bucket. */
  readonly next: readonly string[];
}

/**
 * Whose a host's reports are, worked out as brokers do.
 *
 * @param timestampMs - whole milliseconds since the Unix epoch
 * @returns null for what is no host id
 */
export function keyOwner(ring: HashRing, hostId: string, timestampMs: number): KeyOwner | null {
  if (!isHostId(hostId)) return null;
  const { shardBucketMs } = ring.parameters;
  const startMs = bucketStart(hostId, timestampMs, shardBucketMs);
  const untilMs = startMs + shardBucketMs;
  return {
    key: shardKey(hostId, startMs),
    position: ring.positionOfBucket(hostId, startMs),
    owners: ring.ownersOfBucket(hostId, startMs),
    untilMs,
    next: ring.ownersOfBucket(hostId, untilMs),
  };
}
