import type { Partition } from "@mon/store";

/** Partitions that concern the same members, and can therefore share messages. */
export interface PartitionGroup {
  readonly nodeIds: readonly string[];
  readonly partitions: Partition[];
}

/** Groups partitions by their members, in order, with at most `partitionsMax` in a group. */
export function groupPartitions<P extends Partition>(
  partitions: Iterable<P>,
  nodeIdsOf: (partition: P) => readonly string[],
  partitionsMax: number,
): PartitionGroup[] {
  const groups: PartitionGroup[] = [];
  const open = new Map<string, PartitionGroup>();
  for (const partition of partitions) {
    const nodeIds = nodeIdsOf(partition);
    const name = nodeIds.join();
    let group = open.get(name);
    if (group === undefined || group.partitions.length >= partitionsMax) {
      group = { nodeIds, partitions: [] };
      open.set(name, group);
      groups.push(group);
    }
    group.partitions.push(partition);
  }
  return groups;
}

const dayMs = 86_400_000;

/**
 * Sorts partitions for copying. The hours of one host and day follow each other, because a store that is sorted by series reads them
 * together. The newest come first, because a store searches for last values only where they may be.
 */
export function inCopyOrder<P extends Partition>(partitions: readonly P[]): P[] {
  const dayOf = ({ blockStartMs }: Partition): number => Math.floor(blockStartMs / dayMs);
  return partitions.toSorted(
    (a, b) =>
      dayOf(b) - dayOf(a) ||
      (a.hostId === b.hostId ? b.blockStartMs - a.blockStartMs : a.hostId < b.hostId ? -1 : 1),
  );
}
