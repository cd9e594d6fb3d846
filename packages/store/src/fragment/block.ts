import { bucketStart } from "@mon/hashring/internal";

/** How long a block is: an hour. */
export const blockMs = 3_600_000;

/**
 * Returns the start of the host's block that contains a timestamp (R6), in milliseconds since the Unix epoch. Blocks are hours,
 * offset for each host by a hash of its id. They match the buckets of the hash ring, so a block never spans two owners.
 */
export function blockStart(hostId: string, timestampMs: number): number {
  return bucketStart(hostId, timestampMs, blockMs);
}
