import { type MetricStore, type Partition, StoreError, type TimeRange } from "@mon/store";
import type { DamagedPart, Piece, PieceName } from "@mon/store/driver";

/** What a removal did. */
export interface Removal {
  readonly removed: number;
  /** Pieces of the partition that are there still. */
  readonly left: number;
}

/** What a broker's own store has to be able to do. */
export interface ReplicaStore extends Pick<MetricStore, "write" | "read" | "select"> {
  /** Partitions that have data, in the order of `comparePartitions`; when one is given, only those after it. */
  partitions(after?: Partition): AsyncIterable<Partition>;
  /**
   * All of a partition, in pieces: only what is as durable as an acknowledged write, for receipts are made of it.
   *
   * @throws {StoreError} STORE_CORRUPT after all that can be read, when some cannot
   */
  pieces(partition: Partition): AsyncIterable<Piece>;
  /** Stores pieces of a partition, whatever the host's limit of series. Rejects unless all are durable. */
  addPieces(partition: Partition, pieces: readonly Piece[]): Promise<void>;
  /**
   * Removes exactly the pieces named, of those that {@link pieces} gives now, and nothing else that came since. One that is
   * not there under this name, because it was packed meanwhile, stays. Durable when it resolves.
   */
  removePieces(partition: Partition, names: readonly PieceName[]): Promise<Removal>;
  /** Gives the pieces of partitions the names that they will keep. It is called before pieces are named for a removal. */
  flushPartitions?(partitions: readonly Partition[]): Promise<void>;
  /** What `partitionChecksum` would compute, if the store has a cheaper way to it. */
  cachedChecksum?(partition: Partition, breathe?: () => Promise<void>): Promise<string | undefined>;
  /** The partitions that start in these ranges may lack samples, because of damage. */
  losses?(): readonly TimeRange[];
  /** What is damaged and can be replaced by other copies. */
  damagedParts?(): readonly DamagedPart[];
}

/** What can be read of a partition. The rest counts as lacking: then it is copied again. */
export async function* readablePart(
  store: Pick<ReplicaStore, "pieces">,
  partition: Partition,
): AsyncGenerator<Piece> {
  try {
    yield* store.pieces(partition);
  } catch (error) {
    if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
  }
}
