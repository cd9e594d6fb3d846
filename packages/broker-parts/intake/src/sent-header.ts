import { tag } from "@mon/store/internal";
import { isReportField } from "./mistyped-field.ts";
import { WireReader } from "./wire-reader.ts";

/** Host and time of a report as sent, unchecked. */
export interface SentHeader {
  /** The byte range of the host id; empty if there is none. */
  hostStart: number;
  hostEnd: number;
  /** The time as sent, an unsigned 64-bit integer in two halves; 0 when there is none. */
  timestampHigh: number;
  timestampLow: number;
  /** The `time` field; undefined when there is none. */
  time: SentTime | undefined;
  /** How many `host_id` and `timestamp_ms` fields were read, including repeated ones. */
  fields: number;
  /** The tag of the first field with a wrong type, or 0. */
  mistypedTag: number;
}

/** An empty header. */
export function createHeader(): SentHeader {
  return {
    hostStart: 0,
    hostEnd: 0,
    timestampHigh: 0,
    timestampLow: 0,
    time: undefined,
    fields: 0,
    mistypedTag: 0,
  };
}

/** Reads a field of a `mon.v1.Report` other than a sample, after its tag. @throws {MalformedError} */
export function readHeader(
  header: SentHeader,
  fieldTag: number,
  bytes: Uint8Array,
  reader: WireReader,
): void {
  if (fieldTag === tag.hostId) {
    header.hostStart = reader.content();
    header.hostEnd = reader.position;
    header.fields++;
  } else if (fieldTag === tag.timestampMs) {
    const at = reader.fixed(8);
    header.timestampLow = uint32At(bytes, at);
    header.timestampHigh = uint32At(bytes, at + 4);
    header.fields++;
  } else if (fieldTag === tag.time) {
    header.time ??= { seconds: 0n, nanos: 0 };
    if (!readTime(bytes, reader.content(), reader.position, header.time)) header.mistypedTag ||= fieldTag;
  } else {
    if (isReportField(fieldTag)) header.mistypedTag ||= fieldTag;
    reader.skip(fieldTag);
  }
}

const timeReader = new WireReader();

/** A google.protobuf.Timestamp as sent. */
export interface SentTime {
  seconds: bigint;
  nanos: number;
}

/**
 * Merges a google.protobuf.Timestamp into `time`, as Protobuf does when a message field occurs more than once.
 *
 * @returns whether its fields have the right types
 */
function readTime(bytes: Uint8Array, start: number, end: number, time: SentTime): boolean {
  const reader = timeReader;
  reader.open(bytes, start, end);
  let isValid = true;
  while (!reader.done) {
    const fieldTag = reader.tag();
    if (fieldTag === 0x08) time.seconds = BigInt.asIntN(64, reader.uint64());
    else if (fieldTag === 0x10) time.nanos = reader.uint32() | 0;
    else {
      if (fieldTag >>> 3 <= 2) isValid = false;
      reader.skip(fieldTag);
    }
  }
  return isValid;
}

/** Converts a Timestamp to milliseconds, rounding down. */
export function millisecondsOf({ seconds, nanos }: SentTime): number {
  return Number(seconds) * 1_000 + Math.floor(nanos / 1e6);
}

/** The unsigned integer in the four bytes at `at`. */
export function uint32At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}
