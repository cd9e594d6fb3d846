import type { Partition } from "@mon/store";
import type { Piece } from "@mon/store/internal";
import { type ContentId, contentIdOf } from "./content.ts";
import type { NamedPart } from "./peer.ts";

/** A partition that has been read from the local store. */
export interface ReadPart extends NamedPart {
  /** Undefined if they are too large to keep, and must be read again. */
  readonly pieces: readonly Piece[] | undefined;
  readonly hasChunks: boolean;
}

/** A batch ends once its pieces have this size, which is also the limit for those of one partition. */
const keptBytesMax = 4 * 1024 * 1024;

/**
 * Reads partitions in the order given, and yields them in batches that have their pieces in memory. A store that is sorted by series
 * searches all of its indexes for every few neighbouring hosts, so a second read for each owner would repeat those searches.
 *
 * @param onError - called for a partition that cannot be read, which is left out
 */
export async function* readParts(
  read: (partition: Partition) => AsyncIterable<Piece>,
  partitions: readonly Partition[],
  onError: (error: unknown, partition: Partition) => void,
): AsyncGenerator<readonly ReadPart[]> {
  let batch: ReadPart[] = [];
  let bytes = 0;
  for (const partition of partitions) {
    try {
      const part = await readPart(partition, read(partition));
      batch.push(part);
      bytes += part.ids.reduce((sum, { size }) => sum + size, 0);
    } catch (error) {
      onError(error, partition);
    }
    if (bytes < keptBytesMax) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}

async function readPart(partition: Partition, stored: AsyncIterable<Piece>): Promise<ReadPart> {
  const ids: ContentId[] = [];
  let pieces: Piece[] | undefined = [];
  let bytes = 0;
  let hasChunks = false;
  for await (const piece of stored) {
    ids.push(contentIdOf(piece));
    hasChunks ||= piece.kind !== "fragment";
    bytes += piece.bytes.length;
    if (bytes > keptBytesMax) pieces = undefined;
    pieces?.push(piece);
  }
  return { partition, ids, pieces, hasChunks };
}
