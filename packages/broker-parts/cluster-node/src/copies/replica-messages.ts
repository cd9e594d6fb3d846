import type { MessageInitShape } from "@bufbuild/protobuf";
import { decodeState, emptyClusterState, encodeState } from "@mon/cluster";
import type { CopyProgressSchema } from "@mon/proto";
import type {
  ReplicaColumn,
  ReplicaHostLatestSchema,
  ReplicaPartition,
  ReplicaPartitionSchema,
  ReplicaPiece,
  ReplicaPieceSchema,
  ReplicaStatus,
  ReplicaStatusSchema,
} from "@mon/proto/internal";
import type { ContentId, HandOverProgress, HeldPartition, PeerReply, Rings } from "@mon/replication";
import type { HostLatest, Label, Partition, Series } from "@mon/store";
import type { LatestSample, Piece } from "@mon/store/internal";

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

/** A partition, with its checksum if it came with one. */
export function heldPartitionOf(message: ReplicaPartition): HeldPartition {
  const { checksum } = message;
  return { ...partitionOf(message), ...(checksum !== "" && { checksum }) };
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

/** Converts a series from its wire form. */
function seriesOf({ name, labels, kind }: ReplicaColumn): Series {
  return {
    name,
    labels: labels.map((label) => ({ name: label.name, value: label.value })),
    // Kinds are numbered as on the wire; one of a newer version is kept as it is.
    kind: kind as Series["kind"],
  };
}

/** Last values of a host, for the wire. */
export function hostLatestMessage({
  hostId,
  lastSeenMs,
  samples,
}: HostLatest): MessageInitShape<typeof ReplicaHostLatestSchema> {
  return {
    hostId,
    lastSeenMs: BigInt(lastSeenMs),
    samples: samples.map(({ timestampMs, value, nan, flags, ...series }) => {
      const bits = new DataView(new ArrayBuffer(20));
      bits.setFloat64(0, timestampMs, true);
      if (nan === undefined) bits.setFloat64(8, value, true);
      else {
        bits.setUint32(8, nan.low, true);
        bits.setUint32(12, nan.high, true);
      }
      bits.setUint32(16, flags, true);
      const bytes = new Uint8Array(bits.buffer);
      return {
        ...seriesMessage(series),
        timestampsMs: bytes.subarray(0, 8),
        values: bytes.subarray(8, 16),
        flags: bytes.subarray(16),
      };
    }),
  };
}

/** Converts a latest value from its wire form. @throws {RangeError} if it is truncated */
export function latestSampleOf(column: ReplicaColumn): LatestSample {
  const { timestampsMs, values, flags } = column;
  if (timestampsMs.length !== 8 || values.length !== 8 || flags.length !== 4)
    throw new RangeError("the latest value of a series does not hold exactly one sample");
  const value = viewOf(values).getFloat64(0, true);
  const sample = {
    ...seriesOf(column),
    timestampMs: viewOf(timestampsMs).getFloat64(0, true),
    value,
    flags: viewOf(flags).getUint32(0, true),
  };
  if (!Number.isNaN(value)) return sample;
  const bits = viewOf(values);
  return { ...sample, nan: { high: bits.getUint32(4, true), low: bits.getUint32(0, true) } };
}

function viewOf({ buffer, byteOffset, byteLength }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, byteLength);
}
