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
  /** The estimated number of pieces that remain in the partition. It is 0 only if none does. */
  readonly left: number;
}

/** The operations that replication needs from a broker's local store. */
export interface ReplicaStore extends Appender, Querier, HostReader {
  /** Lists the partitions that have data, in the order of `comparePartitions`, starting after `after` if it is given. */
  partitions(after?: Partition): AsyncIterable<Partition>;
  /**
   * Reads all pieces of a partition. Receipts are based on them, so they must be as durable as an acknowledged write.
   *
   * @param among - the only pieces that the caller needs; the store may leave out others
   * @throws {StoreError} STORE_CORRUPT if some pieces are unreadable, after yielding all readable ones
   */
  pieces(partition: Partition, among?: readonly PieceName[]): AsyncIterable<Piece>;
  /** Stores pieces of a partition, regardless of the host's series limit. Rejects unless all are durable. */
  addPieces(partition: Partition, pieces: readonly Piece[]): Promise<void>;
  /**
   * Removes exactly the named pieces, and nothing that was written since. Data that has been repacked under another name in the
   * meantime is kept. Queries may still find removed samples, and these may return when the store is opened again, but `partitions`,
   * `pieces` and `read` do not list what is going to disappear.
   *
   * @returns one result for each part
   */
  removeParts(
    parts: readonly { readonly partition: Partition; readonly ids: readonly PieceName[] }[],
  ): Promise<readonly Removal[]>;
  /** Makes sure that nothing returns of what {@link removeParts} has removed so far. It may cost a flush. */
  persistRemovals(): Promise<void>;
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
  among?: readonly PieceName[],
): AsyncGenerator<Piece> {
  try {
    yield* store.pieces(partition, among);
  } catch (error) {
    if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
  }
}
