import type { Partition } from "@mon/store";

/** Returns a cursor for `ReplicaStore.partitions` that skips the partitions that start before a time, except in its last millisecond. */
export function cursorAt(startMs: number): Partition | undefined {
  return Number.isFinite(startMs) ? { hostId: "0", blockStartMs: Math.floor(startMs) - 1 } : undefined;
}
