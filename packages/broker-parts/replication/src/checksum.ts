import { blockMs, FoldedSum, type Partition } from "@mon/store";
import type { ReplicaStore } from "./replica-store.ts";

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
