import { blockMs, type Partition, type TimeRange } from "@mon/store";
import { unknownChecksum } from "@mon/store/internal";
import { cursorAt } from "./partition-cursor.ts";
import type { ReplicaStore } from "./replica-store.ts";

/** The start of an hour of UTC, the sum of the checksums of the partitions that start in it, and their number, which is not sent. */
export type HourChecksum = readonly [startMs: number, checksum: bigint, partitions?: number];

/**
 * Yields one checksum for each hour that has wanted partitions, in order of time. It decodes no samples.
 *
 * @param starts - the range in which the partitions start
 */
export async function* hourChecksums(
  store: Pick<ReplicaStore, "partitions" | "checksums">,
  starts: TimeRange,
  isWanted: (partition: Partition) => boolean,
): AsyncGenerator<HourChecksum> {
  const hostIds: string[] = [];
  let hourMs = Number.NaN;
  const endHour = async (): Promise<HourChecksum> => {
    const partitions = hostIds.length;
    const checksums = await store.checksums({
      hostIds: hostIds.splice(0),
      boundsMs: [hourMs, hourMs + blockMs],
    });
    if (checksums.includes(unknownChecksum)) return [hourMs, unknownChecksum];
    return [
      hourMs,
      BigInt.asUintN(
        64,
        checksums.reduce((sum, one) => sum + one, 0n),
      ),
      partitions,
    ];
  };
  for await (const partition of store.partitions(cursorAt(starts.startMs))) {
    const { hostId, blockStartMs } = partition;
    if (blockStartMs > starts.endMs) break;
    if (blockStartMs < starts.startMs || !isWanted(partition)) continue;
    if (blockStartMs >= hourMs + blockMs) yield await endHour();
    hourMs = Math.floor(blockStartMs / blockMs) * blockMs;
    hostIds.push(hostId);
  }
  if (hostIds.length > 0) yield await endHour();
}
