import type { MessageInitShape } from "@bufbuild/protobuf";
import { decodeState, emptyClusterState, encodeState } from "@mon/cluster";
import type {
  CopyProgressSchema,
  ReplicaColumn,
  ReplicaHostLatestSchema,
  ReplicaHostSeriesSchema,
  ReplicaPartition,
  ReplicaPartitionSchema,
  ReplicaPiece,
  ReplicaPieceSchema,
  ReplicaStatus,
  ReplicaStatusSchema,
} from "@mon/proto";
import type { ContentId, HandOverProgress, HeldPartition, PeerReply, Rings } from "@mon/replication";
import type {
  HostLatest,
  HostSeries,
  Label,
  LatestSample,
  Partition,
  Piece,
  Series,
  SeriesColumn,
  SeriesRun,
} from "@mon/store";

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

/** Samples of a column that go into one message. */
const samplesPerPiece = 65_536;

function seriesMessage({ name, labels, kind }: Series): Omit<Series, "labels"> & { labels: Label[] } {
  return { name, labels: [...labels], kind };
}

/** Returns the bytes of an array without copying. The wire is little-endian, and so is assumed of the machine. */
function bytesOf({ buffer, byteOffset, byteLength }: Float64Array | Uint32Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** Encodes consecutive columns for the wire. Timestamps that equal those of the previous column are omitted. */
export class ColumnEncoder {
  #timestamps: Uint8Array = new Uint8Array(0);

  /** Splits a column into messages of bounded size, which share its memory. */
  *encode(column: SeriesRun & Partial<SeriesColumn>): Generator<ColumnMessage> {
    const { series, timestampsMs, values, flags, skipped } = column;
    for (let start = 0; start < timestampsMs.length; start += samplesPerPiece) {
      const end = start + samplesPerPiece;
      const marks = flags?.subarray(start, end);
      const timestamps = bytesOf(timestampsMs.subarray(start, end));
      const isSame = Buffer.compare(timestamps, this.#timestamps) === 0;
      this.#timestamps = timestamps;
      yield {
        ...seriesMessage(series),
        timestampsMs: isSame ? new Uint8Array(0) : timestamps,
        values: bytesOf(values.subarray(start, end)),
        flags: marks?.some((mark) => mark !== 0) ? bytesOf(marks) : new Uint8Array(0),
        skipped: bytesOf(new Uint32Array(skipped?.subarray(start, end) ?? [])),
      };
    }
  }
}

/** A column that is to be sent. */
export type ColumnMessage = Pick<ReplicaColumn, "timestampsMs" | "values" | "flags" | "skipped"> &
  ReturnType<typeof seriesMessage>;

/** The approximate size of the columns in one message, in bytes. */
export const messageBytes = 262_144;

/** Estimates a column's share of a message. A label is weighted by the time that it takes to encode. */
export function columnBytes({ name, labels, values }: ColumnMessage): number {
  let bytes = 128 + name.length + 2 * values.length;
  for (const label of labels) bytes += 64 + label.name.length + label.value.length;
  return bytes;
}

/**
 * Decodes consecutive columns, in the order in which a {@link ColumnEncoder} encoded them.
 *
 * @throws {RangeError} if the arrays of a column differ in length
 */
export class ColumnDecoder {
  #timestampsMs: Float64Array = new Float64Array(0);

  /** Decodes a column into arrays that share no memory with other columns. */
  decode(column: ReplicaColumn): SeriesColumn {
    const { series, timestampsMs, values } = this.decodeRun(column);
    const { flags } = column;
    return {
      series,
      timestampsMs: timestampsMs.slice(),
      values,
      flags: flags.length > 0 ? new Uint32Array(copyOf(flags)) : new Uint32Array(values.length),
    };
  }

  /** Decodes a column without its flags. Runs share their timestamps if these were sent only once. */
  decodeRun(column: ReplicaColumn): SeriesRun {
    const { timestampsMs, values, flags, skipped } = column;
    const timeBytes = timestampsMs.length > 0 ? timestampsMs.length : this.#timestampsMs.byteLength;
    const samples = values.length / 8;
    const areMarksWhole = [flags, skipped].every(({ length }) => length === 0 || length === samples * 4);
    if (timeBytes !== values.length || samples % 1 !== 0 || !areMarksWhole) {
      throw new RangeError(
        `the columns of a series differ in length: ${timeBytes}, ${values.length} and ${flags.length} bytes`,
      );
    }
    if (timestampsMs.length > 0) this.#timestampsMs = new Float64Array(copyOf(timestampsMs));
    return {
      series: seriesOf(column),
      timestampsMs: this.#timestampsMs,
      values: new Float64Array(copyOf(values)),
      ...(skipped.length > 0 && { skipped: new Float64Array(new Uint32Array(copyOf(skipped))) }),
    };
  }
}

/** Copies bytes into a new, aligned buffer. `slice` would not do, because on a `Buffer` it shares the memory. */
function copyOf(bytes: Uint8Array): ArrayBuffer {
  const copy = new Uint8Array(bytes.length);
  copy.set(bytes);
  return copy.buffer;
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

/** The series of a host, for the wire. */
export function hostSeriesMessage({
  hostId,
  series,
}: HostSeries): MessageInitShape<typeof ReplicaHostSeriesSchema> {
  return { hostId, series: series.map(seriesMessage) };
}

/** Converts a series from its wire form. */
export function seriesOf({ name, labels, kind }: ReplicaColumn): Series {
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
