import { MemoryStore, type Partition, type TimeRange } from "@mon/store";
import type { DamagedPart, PieceName } from "@mon/store/internal";
import { type ChecksumRequest, unknownChecksum } from "@mon/store/internal";

/** A store in memory with the members that replication needs. It knows no checksums, and is never damaged. */
export class MemoryReplicaStore extends MemoryStore {
  async removeParts(
    parts: readonly { partition: Partition; ids: readonly PieceName[] }[],
  ): Promise<{ removed: number; left: number }[]> {
    return await Promise.all(parts.map(({ partition, ids }) => this.removePieces(partition, ids)));
  }

  async persistRemovals(): Promise<void> {}

  async cachedChecksum(): Promise<undefined> {}

  async checksums({ hostIds, boundsMs }: ChecksumRequest): Promise<BigUint64Array> {
    return new BigUint64Array(hostIds.length * (boundsMs.length - 1)).fill(unknownChecksum);
  }

  losses(): TimeRange[] {
    return [];
  }

  damagedParts(): DamagedPart[] {
    return [];
  }
}
