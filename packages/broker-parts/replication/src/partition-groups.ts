import type { Partition } from "@mon/store";

/** Partitions that concern the same members, and can therefore share messages. */
export interface PartitionGroup {
  readonly nodeIds: readonly string[];
  readonly partitions: Partition[];
}

/** Groups partitions by their members, with at most `partitionsMax` in a group. Each group is yielded as soon as it is full. */
export function* groupPartitions<P extends Partition>(
  partitions: Iterable<P>,
  nodeIdsOf: (partition: P) => readonly string[],
  partitionsMax: number,
): Generator<PartitionGroup> {
  const open = new Map<string, PartitionGroup>();
  for (const partition of partitions) {
    const nodeIds = nodeIdsOf(partition);
    const name = nodeIds.join();
    const group = open.get(name) ?? { nodeIds, partitions: [] };
    if (group.partitions.push(partition) < partitionsMax) open.set(name, group);
    else {
      open.delete(name);
      yield group;
    }
  }
  yield* open.values();
}

const dayMs = 86_400_000;
/** A ring change can move millions of partitions. A loop over them yields to the event loop after this many. */
export const partitionsPerTurn = 5_000;

/**
 * Sorts partitions for copying. The hours of one host and day follow each other, because a store that is sorted by series reads them
 * together. The newest come first, because a store searches for last values only where they may be.
 *
 * @param breathe - yields to the event loop
 */
export async function inCopyOrder<P extends Partition>(
  partitions: Iterable<P>,
  breathe?: () => Promise<void>,
): Promise<P[]> {
  const days = new Map<number, Map<string, P[]>>();
  let count = 0;
  for (const partition of partitions) {
    const day = Math.floor(partition.blockStartMs / dayMs);
    const hosts = days.get(day) ?? new Map<string, P[]>();
    const hours = hosts.get(partition.hostId) ?? [];
    if (hours.push(partition) === 1) days.set(day, hosts.set(partition.hostId, hours));
    if (++count % partitionsPerTurn === 0) await breathe?.();
  }

  const sorted: P[] = [];
  for (const [, hosts] of [...days].sort(([a], [b]) => b - a)) {
    for (const hostId of [...hosts.keys()].sort()) {
      for (const partition of hosts.get(hostId)!.sort((a, b) => b.blockStartMs - a.blockStartMs))
        if (sorted.push(partition) % partitionsPerTurn === 0) await breathe?.();
    }
  }
  return sorted;
}
