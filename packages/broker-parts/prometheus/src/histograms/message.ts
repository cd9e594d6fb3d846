/**
 * The message `Histogram`, which is the same in both versions of remote write and in remote read.
 *
 * @see https://prometheus.io/docs/specs/prw/remote_write_spec_2_0/
 */
import type { HistogramFault, SentHistogram } from "@mon/intake";
import { type HistogramSample, ResetHint } from "@mon/promql/histograms";
import { observationsProblem } from "@mon/promql/internal";
import { staleMarkerBits } from "../formats/series-samples.ts";
import { ProtoReader } from "../proto-reader.ts";
import { block, number } from "../proto-writer.ts";
import { bucketCountOf, decodedBucketsMax, indexesOf, type Span, spansOf } from "./spans.ts";

/** A histogram whose sum is a stale marker, with the offset of that sum. */
interface StaleHistogram {
  readonly timestampMs: number;
  readonly markerAt: number;
}

/** The positive or the negative buckets. Integer histograms have `deltas`, and float histograms have `counts`. */
interface Side {
  readonly spans: Span[];
  readonly deltas: number[];
  readonly counts: number[];
}

const tags = {
  countInt: 0x08,
  countFloat: 0x11,
  sum: 0x19,
  schema: 0x20,
  zeroThreshold: 0x29,
  zeroCountInt: 0x30,
  zeroCountFloat: 0x39,
  negativeSpan: 0x42,
  positiveSpan: 0x5a,
  resetHint: 0x70,
  timestamp: 0x78,
} as const;
/** The numbers of the repeated fields, which may or may not be packed. */
const lists = {
  negativeDeltas: 9,
  negativeCounts: 10,
  positiveDeltas: 12,
  positiveCounts: 13,
  customValues: 16,
} as const;
const packed = 2;

/**
 * Decodes a histogram. It checks only what cannot be checked afterwards.
 *
 * @throws {MalformedRequest}
 */
export function readHistogram(fields: ProtoReader): SentHistogram | StaleHistogram {
  const sent = new HistogramFields();
  while (fields.hasMore) sent.read(fields);
  const {
    timestampMs,
    sumAt,
    positive,
    negative,
    customBounds,
    isFloat,
    count,
    zeroCount,
    schema,
    zeroThreshold,
  } = sent;
  const sum = sumAt < 0 ? 0 : fields.bytes.readDoubleLE(sumAt);
  if (Number.isNaN(sum) && fields.bytes.readBigUInt64LE(sumAt) === staleMarkerBits)
    return { timestampMs, markerAt: sumAt };
  const faulty = (message: string, reason: HistogramFault["reason"] = "histogram_invalid") => ({
    timestampMs,
    fault: { reason, message },
  });
  if (sent.isTooLarge)
    return faulty(
      `the histogram has more than ${decodedBucketsMax} buckets: lower the resolution`,
      "too_many_buckets",
    );
  const buckets: number[] = [];
  for (const { spans, deltas, counts } of [positive, negative]) {
    const values = isFloat ? counts : deltas;
    if (bucketCountOf(spans) !== values.length)
      return faulty(`the spans have ${bucketCountOf(spans)} buckets, but there are ${values.length} counts`);
    for (let i = 0; i < values.length; i++)
      buckets.push(isFloat || i === 0 ? values[i]! : buckets[buckets.length - 1]! + values[i]!);
  }
  const problem = isFloat ? undefined : observationsProblem({ count, sum, zeroCount, buckets });
  if (problem !== undefined) return faulty(problem);
  const layout = {
    schema,
    zeroThreshold,
    customBounds,
    positiveIndexes: indexesOf(positive.spans),
    negativeIndexes: indexesOf(negative.spans),
  };
  // The hints are the numbers from 0 to that of a gauge.
  const resetHint = sent.resetHint <= ResetHint.gauge ? (sent.resetHint as ResetHint) : ResetHint.unknown;
  return { timestampMs, histogram: { layout, resetHint, count, sum, zeroCount, buckets } };
}

/** Reads only a histogram's timestamp and the offset of its sum, which is −1 if it has none. @throws {MalformedRequest} */
export function skimHistogram(fields: ProtoReader): { timestampMs: number; valueAt: number } {
  const found = { timestampMs: 0, valueAt: -1 };
  while (fields.hasMore) {
    const tag = fields.varint();
    if (tag === tags.timestamp) found.timestampMs = fields.int64();
    else if (tag === tags.sum) found.valueAt = fields.skip(8);
    else fields.skipField(tag);
  }
  return found;
}

class HistogramFields {
  timestampMs = 0;
  isFloat = false;
  isTooLarge = false;
  count = 0;
  sumAt = -1;
  schema = 0;
  zeroThreshold = 0;
  zeroCount = 0;
  resetHint = 0;
  readonly positive: Side = { spans: [], deltas: [], counts: [] };
  readonly negative: Side = { spans: [], deltas: [], counts: [] };
  readonly customBounds: number[] = [];

  /** Reads one field. */
  read(fields: ProtoReader): void {
    const tag = fields.varint();
    if (tag === tags.countInt || tag === tags.countFloat) {
      this.isFloat = tag === tags.countFloat;
      this.count = this.isFloat ? readDouble(fields) : fields.varint();
    } else if (tag === tags.sum) this.sumAt = fields.skip(8);
    else if (tag === tags.schema) this.schema = readSigned(fields);
    else if (tag === tags.zeroThreshold) this.zeroThreshold = readDouble(fields);
    else if (tag === tags.zeroCountInt) this.zeroCount = fields.varint();
    else if (tag === tags.zeroCountFloat) this.zeroCount = readDouble(fields);
    else if (tag === tags.negativeSpan) this.#add(this.negative.spans, readSpan(fields));
    else if (tag === tags.positiveSpan) this.#add(this.positive.spans, readSpan(fields));
    else if (tag === tags.resetHint) this.resetHint = fields.varint();
    else if (tag === tags.timestamp) this.timestampMs = fields.int64();
    else this.#readList(fields, tag);
  }

  #readList(fields: ProtoReader, tag: number): void {
    const readInto = (list: number[], read: (fields: ProtoReader) => number): void => {
      const values =
        (tag & 7) === packed ? new ProtoReader(fields.bytes, fields.block(), fields.position) : undefined;
      if (values === undefined) this.#add(list, read(fields));
      else while (values.hasMore && !this.isTooLarge) this.#add(list, read(values));
    };
    const field = tag >>> 3;
    if (field === lists.negativeDeltas) readInto(this.negative.deltas, readSigned);
    else if (field === lists.negativeCounts) readInto(this.negative.counts, readDouble);
    else if (field === lists.positiveDeltas) readInto(this.positive.deltas, readSigned);
    else if (field === lists.positiveCounts) readInto(this.positive.counts, readDouble);
    else if (field === lists.customValues) readInto(this.customBounds, readDouble);
    else fields.skipField(tag);
  }

  #add<T>(list: T[], item: T): void {
    if (list.length < decodedBucketsMax) list.push(item);
    else this.isTooLarge = true;
  }
}

function readSpan(outer: ProtoReader): Span {
  const fields = new ProtoReader(outer.bytes, outer.block(), outer.position);
  const span = { offset: 0, length: 0 };
  while (fields.hasMore) {
    const tag = fields.varint();
    if (tag === 0x08) span.offset = readSigned(fields);
    else if (tag === 0x10) span.length = fields.varint();
    else fields.skipField(tag);
  }
  return span;
}

function readDouble(fields: ProtoReader): number {
  return fields.bytes.readDoubleLE(fields.skip(8));
}

/** Reads a zigzag varint. The sign is taken from the first byte, because a large number loses its lowest bits. */
function readSigned(fields: ProtoReader): number {
  const isNegative = (fields.bytes[fields.position]! & 1) === 1;
  return isNegative ? -(fields.varint() + 1) / 2 : fields.varint() / 2;
}

/** Encodes the fields of a float histogram. */
export function encodeHistogram({ timestampMs, histogram }: HistogramSample): Buffer {
  const { layout, buckets } = histogram;
  const { positiveIndexes, negativeIndexes } = layout;
  const signed = (tag: number, value: number): Buffer => number(tag, value < 0 ? -2 * value - 1 : 2 * value);
  const bytesOf = (values: readonly number[]): Uint8Array => new Uint8Array(Float64Array.from(values).buffer);
  const double = (tag: number, value: number): Uint8Array => Uint8Array.of(tag, ...bytesOf([value]));
  const doubles = (field: number, values: readonly number[]): Buffer[] =>
    values.length === 0 ? [] : [block((field << 3) | packed, bytesOf(values))];
  const spans = (tag: number, indexes: readonly number[]): Buffer[] =>
    spansOf(indexes).map(({ offset, length }) => block(tag, signed(0x08, offset), number(0x10, length)));
  return Buffer.concat([
    double(tags.countFloat, histogram.count),
    double(tags.sum, histogram.sum),
    signed(tags.schema, layout.schema),
    double(tags.zeroThreshold, layout.zeroThreshold),
    double(tags.zeroCountFloat, histogram.zeroCount),
    ...spans(tags.negativeSpan, negativeIndexes),
    ...doubles(lists.negativeCounts, buckets.slice(positiveIndexes.length)),
    ...spans(tags.positiveSpan, positiveIndexes),
    ...doubles(lists.positiveCounts, buckets.slice(0, positiveIndexes.length)),
    number(tags.resetHint, histogram.resetHint),
    // A time before 1970 is too old for any store, and so is 0.
    number(tags.timestamp, Math.max(0, timestampMs)),
    ...doubles(lists.customValues, layout.customBounds),
  ]);
}
