import type { ReplicaColumn } from "@mon/proto";
import type { SeriesColumn, SeriesRun } from "@mon/store";
import { seriesMessage, seriesOf } from "../copies/replica-messages.ts";

/** Samples of a column that go into one message. */
const samplesPerMessage = 65_536;

/** Returns the bytes of an array without copying. The wire is little-endian, and so is assumed of the machine. */
function bytesOf({ buffer, byteOffset, byteLength }: Float64Array | Uint32Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** Encodes consecutive columns for the wire. Timestamps that equal those of the previous column are omitted. */
export class ColumnEncoder {
  #timestamps: Uint8Array = new Uint8Array(0);

  /** Splits a column into messages of bounded size, which share its memory. */
  *encode(column: SeriesRun): Generator<ColumnMessage> {
    const { series, timestampsMs, values, flags, skipped } = column;
    for (let start = 0; start < timestampsMs.length; start += samplesPerMessage) {
      const end = start + samplesPerMessage;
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
    const { timestampsMs, values, flags } = column;
    const timeBytes = timestampsMs.length > 0 ? timestampsMs.length : this.#timestampsMs.byteLength;
    const samples = values.length / 8;
    const areMarksWhole = flags.length === 0 || flags.length === samples * 4;
    if (timeBytes !== values.length || samples % 1 !== 0 || !areMarksWhole) {
      throw new RangeError(
        `the columns of a series differ in length: ${timeBytes}, ${values.length} and ${flags.length} bytes`,
      );
    }
    if (timestampsMs.length > 0) this.#timestampsMs = new Float64Array(copyOf(timestampsMs));
    return {
      series: seriesOf(column),
      timestampsMs: this.#timestampsMs.slice(),
      values: new Float64Array(copyOf(values)),
      flags: flags.length > 0 ? new Uint32Array(copyOf(flags)) : new Uint32Array(samples),
    };
  }
}

/** Copies bytes into a new, aligned buffer. `slice` would not do, because on a `Buffer` it shares the memory. */
function copyOf(bytes: Uint8Array): ArrayBuffer {
  const copy = new Uint8Array(bytes.length);
  copy.set(bytes);
  return copy.buffer;
}
