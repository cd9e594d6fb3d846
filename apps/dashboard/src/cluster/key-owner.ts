import type { HashRing } from "@mon/hashring";
import { bucketStart, shardKey } from "@mon/hashring/internal";
import { isHostId } from "../hosts/host-id.ts";

/** The owners of a host's reports at one time. */
export interface KeyOwner {
  /** `hostId:bucketStart`, which is placed on the ring. */
  readonly key: string;
  /** From 0 to 2³² − 1. */
  readonly position: number;
  /** The brokers that store the reports, the owner first; empty if the ring is empty. */
  readonly owners: readonly string[];
  /** When the next bucket begins, in milliseconds since the Unix epoch; undefined if the host stays with its owners. */
  readonly untilMs: number | undefined;
  /** The brokers that store the next bucket. */
  readonly next: readonly string[];
}

/**
 * Computes the owners of a host's reports in the same way as brokers do.
 *
 * @param timestampMs - whole milliseconds since the Unix epoch
 * @returns null if the host id is invalid
 */
export function keyOwner(ring: HashRing, hostId: string, timestampMs: number): KeyOwner | null {
  if (!isHostId(hostId)) return null;
  const { shardBucketMs, shardByHost } = ring.parameters;
  const startMs = shardByHost ? 0 : bucketStart(hostId, timestampMs, shardBucketMs);
  const untilMs = shardByHost ? undefined : startMs + shardBucketMs;
  return {
    key: shardKey(hostId, startMs),
    position: ring.positionOfBucket(hostId, startMs),
    owners: ring.ownersOfBucket(hostId, startMs),
    untilMs,
    next: ring.ownersOfBucket(hostId, untilMs ?? startMs),
  };
}
