import { Durability } from "@mon/proto";
import type { AckDurability } from "./options.ts";
import type { Batch } from "./session.ts";

/** The tags of the fields of `mon.v1.ReportRequest`. */
const tags = { sequence: 0x08, report: 0x12, durability: 0x18, scraped: 0x20 } as const;
/** A gRPC message begins with a compression flag and its length. */
const prefixBytes = 5;
/** The maximum size of a tag with a varint. */
const headerBytesMax = 6;

/**
 * Encodes batches as gRPC messages in one reused buffer, so each message is valid only until the next is requested.
 *
 * Connect's own serialisation allocates about five times the size of a batch. V8 responds to that much off-heap garbage with full
 * collections, which took half of the CPU time of an agent that scrapes.
 */
export async function* batchFrames(
  batches: AsyncIterable<Batch>,
  durability: AckDurability,
): AsyncGenerator<Uint8Array> {
  let buffer = Buffer.alloc(0);
  for await (const { sequence, reports } of batches) {
    const bytesMax = reports.reduce(
      (sum, { bytes }) => sum + headerBytesMax + bytes.length,
      prefixBytes + 3 * headerBytesMax,
    );
    if (bytesMax > buffer.length) buffer = Buffer.alloc(2 * bytesMax);
    let end = writeFieldHeader(buffer, prefixBytes, tags.sequence, sequence);
    for (const { bytes } of reports) {
      end = writeFieldHeader(buffer, end, tags.report, bytes.length);
      buffer.set(bytes, end);
      end += bytes.length;
    }
    // `stored` is the default, so it is left unspecified.
    if (durability === "queued") end = writeFieldHeader(buffer, end, tags.durability, Durability.QUEUED);
    if (reports[0]?.scraped === true) end = writeFieldHeader(buffer, end, tags.scraped, 1);
    buffer.writeUInt32BE(end - prefixBytes, 1);
    yield buffer.subarray(0, end);
  }
}

/** Writes a tag and a varint, which is the value or the length of a Protobuf field. It returns the position after them. */
export function writeFieldHeader(buffer: Uint8Array, position: number, tag: number, varint: number): number {
  let i = position;
  let rest = varint;
  buffer[i++] = tag;
  for (; rest >= 0x80; rest >>>= 7) buffer[i++] = (rest & 0x7f) | 0x80;
  buffer[i++] = rest;
  return i;
}
