import { type Partition, StoreError, type TimeRange } from "@mon/store";
import type {
  Appender,
  ChecksumRequest,
  DamagedPart,
  HostReader,
  Piece,
  PieceName,
  Querier,
} from "@mon/store/internal";

/** The result of removing pieces. */
export interface Removal {
  readonly removed: number;
  /** The number of pieces that remain in the partition. */
  readonly left: number;
}

/** The operations that replication needs from a broker's local store. */
export interface ReplicaStore extends Appender, Querier, HostReader {
  /** Lists the partitions that have data, in the order of `comparePartitions`, starting after `after` if it is given. */
  partitions(after?: Partition): AsyncIterable<Partition>;
  /**
   * Reads all pieces of a partition. Receipts are based on them, so they must be as durable as an acknowledged write.
   *
   * @throws {StoreError} STORE_CORRUPT if some pieces are unreadable, after yielding all readable ones
   */
  pieces(partition: Partition): AsyncIterable<Piece>;
  /** Stores pieces of a partition, regardless of the host's series limit. Rejects unless all are durable. */
  addPieces(partition: Partition, pieces: readonly Piece[]): Promise<void>;
  /**
   * Removes exactly the named pieces, and nothing that was written since. Data that has been repacked under another name in the
   * meantime is kept. The removal is durable when the promise resolves.
   */
  removePieces(partition: Partition, names: readonly PieceName[]): Promise<Removal>;
  /** Flushes partitions so that their pieces get their final content ids. It is called before pieces are listed for removal. */
  flushPartitions(partitions: readonly Partition[]): Promise<void>;
  /** Returns the result of `partitionChecksum`, if the store can provide it more cheaply. */
  cachedChecksum(partition: Partition, breathe?: () => Promise<void>): Promise<string | undefined>;
  /**
   * Returns, for each host, one checksum for each period, without decoding samples. They cover every write that has finished before the
   * call. Two stores with equal checksums have the same samples, unless both are `unknownChecksum`.
   */
  checksums(request: ChecksumRequest): Promise<BigUint64Array>;
  /** The partitions that start in these ranges may lack samples, because of damage. */
  losses(): readonly TimeRange[];
  /** Lists the damaged parts of the store that other copies can replace. */
  damagedParts(): readonly DamagedPart[];
}

/** Reads the readable pieces of a partition. Corrupt pieces are treated as missing, so they are copied again. */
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
