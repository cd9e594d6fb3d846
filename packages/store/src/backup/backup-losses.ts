import { blockMs, blockStart } from "../fragment/block.ts";
import { extentOf, type Loss, listedHosts, lossWithoutCopies, overlaps } from "../loss/loss.ts";
import type { Partition } from "../store.ts";

/**
 * Releases up to 0.2.0 ignore the losses in a trailer. A backup has this empty partition once for each loss, marked as damaged, so
 * that they also see that it is incomplete.
 */
export const lossMarker: Partition = { hostId: "lost-data", blockStartMs: blockStart("lost-data", 0) };

export function isLossMarker({ hostId, blockStartMs }: Partition): boolean {
  return hostId === lossMarker.hostId && blockStartMs === lossMarker.blockStartMs;
}

const partitionsMax = 10_000;

/** Collects the partitions of a backup that could not be read in full. */
export class DamagedPartitions {
  readonly #partitions: Partition[] = [];
  readonly #range = { startMs: Number.POSITIVE_INFINITY, endMs: Number.NEGATIVE_INFINITY };

  add(partition: Partition): void {
    if (this.#partitions.length < partitionsMax) this.#partitions.push(partition);
    this.#range.startMs = Math.min(this.#range.startMs, partition.blockStartMs);
    this.#range.endMs = Math.max(this.#range.endMs, partition.blockStartMs + blockMs - 1);
  }

  /** Returns the losses that a backup lists, and one more if they do not account for all of these partitions. */
  addTo(listed: readonly Loss[]): readonly Loss[] {
    const hasAll = this.#partitions.length < partitionsMax;
    const isListed = (partition: Partition): boolean =>
      listed.some((loss) => overlaps(loss, extentOf(partition)));
    if (hasAll && this.#partitions.every(isListed)) return listed;
    const hostIds = hasAll ? listedHosts(this.#partitions.map(({ hostId }) => hostId)) : undefined;
    return [...listed, { ...lossWithoutCopies("a backup was made of damaged data", this.#range), hostIds }];
  }
}
