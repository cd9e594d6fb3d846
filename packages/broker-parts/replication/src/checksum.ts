import { blockMs, FoldedSum, type Partition } from "@mon/store";
import type { ReplicaStore } from "./replica-store.ts";

/** Returns the stored checksum of each partition, without decoding samples. @param partitions - in the order of `comparePartitions` */
export async function storedChecksums(
  store: Pick<ReplicaStore, "checksums">,
  partitions: readonly Partition[],
): Promise<bigint[]> {
  const checksums: bigint[] = [];
  for (const [hour, ofHour] of Map.groupBy(partitions, (one) => Math.floor(one.blockStartMs / blockMs))) {
    const hostIds = ofHour.map(({ hostId }) => hostId);
    const boundsMs = [hour * blockMs, (hour + 1) * blockMs];
    for (const checksum of await store.checksums({ hostIds, boundsMs })) checksums.push(checksum);
  }
  return checksums;
}

/**
 * Computes the checksum of a partition: the {@link FoldedSum} of its samples (R26). Two members with the same samples get the
 * same checksum, however they have packed them. O(samples), unless the store has cached it.
 *
 * @param breathe - called between columns, and may yield to the event loop
 * @returns 16 hexadecimal digits
 */
export async function partitionChecksum(
  store: Pick<ReplicaStore, "read" | "cachedChecksum">,
  { hostId, blockStartMs }: Partition,
  breathe?: () => Promise<void>,
): Promise<string> {
  const cached = await store.cachedChecksum({ hostId, blockStartMs }, breathe);
  if (cached !== undefined) return cached;
  const sum = new FoldedSum();
  const request = { hostId, startMs: blockStartMs, endMs: blockStartMs + blockMs - 1 };
  for await (const { columns } of store.read(request)) {
    for (const column of columns) {
      sum.add(column);
      await breathe?.();
    }
  }
  return sum.toString();
}
