import {
  type BucketLayout,
  customBucketsSchema,
  type HistogramSample,
  ResetHint,
} from "@mon/promql/histograms";
import { BitReader, XorReader } from "../formats/bit-reader.ts";
import { bitsOf, MalformedInput, staleMarkerBits } from "../formats/series-samples.ts";
import { chunkHints, longThreshold, varbitWidths } from "./chunk-format.ts";
import { bucketCountOf, decodedBucketsMax, indexesOf } from "./spans.ts";

/** Reads the next value of one column. */
type Column = () => number;

/** The double that was read last. */
const double = new Float64Array(1);
const doubleWords = new Uint32Array(double.buffer);

/**
 * Decodes a histogram chunk or a float histogram chunk of Prometheus.
 *
 * @returns the histograms, and the timestamps of the stale markers
 * @throws {MalformedInput}
 */
export function decodeHistogramChunk(
  bytes: Uint8Array,
  isFloat: boolean,
): { histograms: HistogramSample[]; staleMs: number[] } {
  const decoded = { histograms: [] as HistogramSample[], staleMs: [] as number[] };
  const bits = new BitReader(bytes);
  const length = bits.take(16);
  if (length === 0) return decoded;
  // As in Prometheus 3, a reset in the header is ignored, because it refers to a chunk that need not be the previous one.
  const resetHint = chunkHints[bits.take(8) >>> 6] === ResetHint.gauge ? ResetHint.gauge : ResetHint.unknown;
  const layout = readLayout(bits);
  const countColumn = (isSigned: boolean): Column =>
    isFloat ? floatColumn(bits) : integerColumn(bits, isSigned);
  const [times, counts, zeroCounts, sums] = [
    integerColumn(bits, true),
    countColumn(false),
    countColumn(false),
    floatColumn(bits),
  ];
  const bucketColumns = [...layout.positiveIndexes, ...layout.negativeIndexes].map(() => countColumn(true));
  for (let i = 0; i < length; i++) {
    const [timestampMs, count, zeroCount, sum] = [times(), counts(), zeroCounts(), sums()];
    if (Number.isNaN(sum) && bitsOf(double)[0] === staleMarkerBits) {
      decoded.staleMs.push(timestampMs);
      continue;
    }
    const buckets = bucketColumns.map((column) => column());
    // An integer bucket is stored as the difference from the previous one of its side.
    for (let j = 1; !isFloat && j < buckets.length; j++)
      if (j !== layout.positiveIndexes.length) buckets[j]! += buckets[j - 1]!;
    decoded.histograms.push({
      timestampMs,
      histogram: { layout, resetHint, count, sum, zeroCount, buckets },
    });
  }
  return decoded;
}

function readLayout(bits: BitReader): BucketLayout {
  const unsigned = (): number => bits.prefixed(varbitWidths, false);
  const signed = (): number => bits.prefixed(varbitWidths, true);
  const readIndexes = (): number[] => {
    const spans = Array.from({ length: bounded(unsigned()) }, () => ({
      length: unsigned(),
      offset: signed(),
    }));
    bounded(bucketCountOf(spans));
    return indexesOf(spans);
  };
  const readBound = (): number => {
    const thousandths = unsigned() - 1;
    return thousandths < 0 ? floatColumn(bits)() : thousandths / 1_000;
  };
  const exponent = bits.take(8);
  const zeroThreshold =
    exponent === 0 ? 0 : exponent === longThreshold ? floatColumn(bits)() : 2 ** (exponent - 244);
  const [schema, positiveIndexes, negativeIndexes] = [signed(), readIndexes(), readIndexes()];
  const customBounds =
    schema === customBucketsSchema ? Array.from({ length: bounded(unsigned()) }, readBound) : [];
  return { schema, zeroThreshold, customBounds, positiveIndexes, negativeIndexes };
}

function bounded(buckets: number): number {
  if (buckets <= decodedBucketsMax) return buckets;
  throw new MalformedInput(`expected a chunk with at most ${decodedBucketsMax} buckets, got ${buckets}`);
}

/** The first value is stored in full, and the others as deltas of deltas. */
function integerColumn(bits: BitReader, isSigned: boolean): Column {
  let value: number | undefined;
  let delta = 0;
  return () => {
    if (value === undefined) value = bits.prefixed(varbitWidths, isSigned);
    else {
      delta += bits.prefixed(varbitWidths, true);
      value += delta;
    }
    return value;
  };
}

function floatColumn(bits: BitReader): Column {
  const reader = new XorReader(bits);
  return () => {
    reader.take(doubleWords, 0);
    return double[0]!;
  };
}
