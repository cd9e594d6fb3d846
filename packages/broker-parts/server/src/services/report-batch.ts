import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import type { Outcome } from "@mon/intake";
import { Durability, ReportResponseSchema } from "@mon/proto";
import { checkBinary } from "@mon/proto/check";
import { ReportBatchSchema } from "@mon/proto/wire";
import { durabilityMessage, outcomeMessage, refusalOf } from "@mon/rpc";

/** A batch with its sequence number. The reports are still encoded. */
export interface ReportBatch {
  readonly sequence: number;
  readonly reports: readonly Uint8Array[];
  /** The number of the weakest `Durability` that the sender accepts. */
  readonly durability: number;
  /** Whether the samples were scraped from Prometheus exporters. */
  readonly scraped?: boolean;
  /** The message that the reports are views of. It is set if its memory may be reused once all reports are stored. */
  readonly message?: Uint8Array;
}

/** Tags of the fields of `ReportRequest`. */
const sequenceTag = 0x08;
const reportsTag = 0x12;
const durabilityTag = 0x18;
const scrapedTag = 0x20;

/**
 * Decodes a `ReportRequest` and leaves its reports as views of `bytes`. Unusual encodings fall back to protobuf-es.
 *
 * @param elementsMax - the maximum number of elements, which are mostly reports; see {@link checkBinary}
 * @throws {ConnectError} INVALID_ARGUMENT if the bytes are not a valid message, RESOURCE_EXHAUSTED for too many elements
 */
export function decodeReportBatch(bytes: Uint8Array, elementsMax: number): ReportBatch {
  const { buffer: memory, byteOffset: memoryStart } = bytes;
  const reports: Uint8Array[] = [];
  let sequence = 0;
  let durability = 0;
  let scraped = false;
  let position = 0;
  while (position < bytes.length) {
    const tag = bytes[position++];
    if (tag !== sequenceTag && tag !== reportsTag && tag !== durabilityTag && tag !== scrapedTag)
      return decodeAny(bytes, elementsMax);
    let value = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = bytes[position++];
      if (byte === undefined || shift > 28) return decodeAny(bytes, elementsMax);
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
    value >>>= 0;
    if (tag !== reportsTag) {
      if (tag === sequenceTag) sequence = value;
      else if (tag === scrapedTag) scraped = value !== 0;
      else durability = value;
      continue;
    }
    if (position + value > bytes.length || reports.length === elementsMax)
      return decodeAny(bytes, elementsMax);
    // Faster than `subarray` of a Buffer, and always of the same class, which keeps the intake fast.
    reports.push(new Uint8Array(memory, memoryStart + position, value));
    position += value;
  }
  return { sequence, reports, durability, scraped, message: bytes };
}

/** Whether the sender of a batch accepts that its reports are only queued. */
export function mayQueue({ durability }: { readonly durability: number }): boolean {
  return durability === Durability.QUEUED;
}

function decodeAny(bytes: Uint8Array, elementsMax: number): ReportBatch {
  try {
    checkBinary(ReportBatchSchema, bytes, elementsMax);
    const { sequence, reports, durability, scraped } = fromBinary(ReportBatchSchema, bytes, {
      readUnknownFields: false,
    });
    return { sequence, reports, durability, scraped, message: bytes };
  } catch (error) {
    throw refusalOf(error);
  }
}

const scratch = new Uint8Array(64);

/** Encodes a `ReportResponse`. An outcome without rejections or refusals is written directly, without creating message objects. */
export function encodeReportResponse(sequence: number, outcome: Outcome): Uint8Array {
  const { rejections, refusals } = outcome;
  if (rejections.length > 0 || refusals.length > 0) {
    return toBinary(
      ReportResponseSchema,
      create(ReportResponseSchema, { sequence, outcome: outcomeMessage(outcome) }),
    );
  }
  // The outcome's length precedes it, so the outcome is first written at offset 20 and then moved into place.
  const { reportsStored, samplesStored, durability, copies } = outcome;
  let end = putField(0x08, reportsStored, 20);
  end = putField(0x10, samplesStored, end);
  end = putField(0x18, durabilityMessage(durability), end);
  end = putField(0x20, copies, end);
  const start = putField(0x08, sequence, 0);
  scratch[start] = 0x12;
  scratch[start + 1] = end - 20;
  scratch.copyWithin(start + 2, 20, end);
  return scratch.slice(0, start + 2 + end - 20);
}

/**
 * Writes a varint field, unless the value is 0.
 *
 * @returns the end offset
 */
function putField(tag: number, value: number, at: number): number {
  if (value === 0) return at;
  scratch[at] = tag;
  let position = at + 1;
  let rest = value;
  while (rest >= 0x80) {
    scratch[position++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  scratch[position++] = rest;
  return position;
}
