import type { MessageInitShape } from "@bufbuild/protobuf";
import { decodeState, emptyClusterState, encodeState } from "@mon/cluster";
import type { CopyProgressSchema } from "@mon/proto";
import type {
  ReplicaPartition,
  ReplicaPartitionSchema,
  ReplicaPiece,
  ReplicaPieceSchema,
  ReplicaStatus,
  ReplicaStatusSchema,
} from "@mon/proto/internal";
import type { ContentId, HandOverProgress, HeldPartition, PeerReply, Rings } from "@mon/replication";
import type { Label, Partition, Series } from "@mon/store";
import type { Piece } from "@mon/store/internal";

/** Converts the status of a reply to its wire form. */
export function statusMessage(reply: PeerReply<unknown>): MessageInitShape<typeof ReplicaStatusSchema> {
  const epoch = BigInt(reply.epoch);
  switch (reply.status) {
    case "ok":
      return { epoch };
    case "wrongEpoch":
      return { epoch, rings: encodeRings(reply.rings) };
    case "unavailable":
      return { epoch, unavailable: reply.reason, retryDelayMs: BigInt(reply.retryDelayMs) };
    default:
      return reply satisfies never;
  }
}

/**
 * Builds a reply from a wire status. `value` is called only if the status is `ok`.
 *
 * @throws {RangeError} for rings that this code cannot read
 */
export function replyOf<Value>(status: ReplicaStatus | undefined, value: () => Value): PeerReply<Value> {
  if (status === undefined) throw new RangeError("status: missing");
  const epoch = Number(status.epoch);
  if (status.rings.length > 0) return { status: "wrongEpoch", epoch, rings: decodeState(status.rings) };
  if (status.unavailable === "") return { status: "ok", epoch, value: value() };
  const { unavailable: reason, retryDelayMs } = status;
  return { status: "unavailable", epoch, reason, retryDelayMs: Number(retryDelayMs) };
}

function encodeRings({ members, ring, change, past, deletes }: Rings): Uint8Array {
  return encodeState({ ...emptyClusterState, members, ring, change, past, deletes });
}

const idBytes = 20;

/** Encodes content ids for the wire, in 20 bytes each. */
export function encodeIds(ids: readonly ContentId[]): Uint8Array {
  const bytes = new Uint8Array(ids.length * idBytes);
  const view = new DataView(bytes.buffer);
  for (const [index, { timestampMs, idHigh, idLow, size }] of ids.entries()) {
    const at = index * idBytes;
    view.setFloat64(at, timestampMs, true);
    view.setUint32(at + 8, idHigh, true);
    view.setUint32(at + 12, idLow, true);
    view.setUint32(at + 16, size, true);
  }
  return bytes;
}

/** Decodes content ids. @throws {RangeError} if the bytes are truncated */
export function decodeIds(bytes: Uint8Array): ContentId[] {
  if (bytes.length % idBytes !== 0)
    throw new RangeError(`expected names of ${idBytes} bytes, got ${bytes.length} in all`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return Array.from({ length: bytes.length / idBytes }, (_, index) => {
    const at = index * idBytes;
    return {
      timestampMs: view.getFloat64(at, true),
      idHigh: view.getUint32(at + 8, true),
      idLow: view.getUint32(at + 12, true),
      size: view.getUint32(at + 16, true),
    };
  });
}

/** A piece of a partition, for the wire. */
export function pieceMessage(piece: Piece): MessageInitShape<typeof ReplicaPieceSchema> {
  const { kind, timestampMs, idHigh, idLow, bytes: content } = piece;
  const named = { timestampMs: BigInt(timestampMs), idHigh, idLow };
  return { ...named, isChunk: kind !== "fragment", isPacked: kind === "packed", content };
}

/** A piece of a partition that another broker sent. */
export function pieceOf(message: ReplicaPiece): Piece {
  const { isChunk, isPacked, timestampMs, idHigh, idLow, content: bytes } = message;
  const kind = isPacked ? "packed" : isChunk ? "chunk" : "fragment";
  return { kind, timestampMs: Number(timestampMs), idHigh, idLow, bytes };
}

/** A partition, for the wire. */
export function partitionMessage({
  hostId,
  blockStartMs,
  checksum = "",
}: HeldPartition): MessageInitShape<typeof ReplicaPartitionSchema> {
  return { hostId, blockStartMs: BigInt(blockStartMs), checksum };
}

/** Converts a partition from its wire form. @throws {RangeError} if it is missing */
export function partitionOf(message: ReplicaPartition | undefined): Partition {
  if (message === undefined) throw new RangeError("partition: missing");
  return { hostId: message.hostId, blockStartMs: Number(message.blockStartMs) };
}

export function seriesMessage({ name, labels, kind }: Series): Omit<Series, "labels"> & { labels: Label[] } {
  return { name, labels: [...labels], kind };
}

/** Converts the progress of a hand-over to its wire form. */
export function copyProgressMessage(
  nodeId: string,
  progress: HandOverProgress,
  isDone: boolean,
): MessageInitShape<typeof CopyProgressSchema> {
  const { epoch, partitions, partitionsTotal, bytes, bytesPerSecond, leftMs, absent } = progress;
  return {
    nodeId,
    epoch: BigInt(epoch),
    bytesPerSecond,
    absent: [...absent],
    isDone,
    partitions: BigInt(partitions),
    partitionsTotal: BigInt(partitionsTotal),
    bytes: BigInt(bytes),
    ...(leftMs !== undefined && { leftMs: BigInt(Math.ceil(leftMs)) }),
  };
}

/** Returns the bytes of an array without copying. The wire is little-endian, and so is assumed of the machine. */
export function bytesOf({ buffer, byteOffset, byteLength }: Float64Array | Uint32Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}
