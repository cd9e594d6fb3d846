import type { QueryResult, SeriesValues, VectorSample } from "@mon/promql";
import {
  type Histogram,
  type HistogramRun,
  histogramSamples,
  populatedBuckets,
} from "@mon/promql/histograms";
import { formatNumber } from "@mon/promql/internal";
import { JsonBuffer, viewOf } from "./json-buffer.ts";

/** The bytes of a response that are written at once: about a millisecond of work. */
const pieceBytes = 131_072;

/** Writes a result as the JSON of Prometheus's API, in pieces, since large ones are hundreds of megabytes. */
export function resultText(result: QueryResult, timeMs: number, limit: number): Iterable<Uint8Array> {
  const at = timeMs / 1_000;
  switch (result.type) {
    case "scalar":
      return [Buffer.from(`{"resultType":"scalar","result":[${at},"${formatNumber(result.value)}"]}`)];
    case "string":
      return [Buffer.from(`{"resultType":"string","result":[${at},${JSON.stringify(result.value)}]}`)];
    case "vector":
      return vectorText(result.samples.slice(0, limit), at);
    case "matrix":
      return matrixText(result.series.slice(0, limit));
  }
}

function* vectorText(samples: readonly VectorSample[], seconds: number): Generator<Uint8Array> {
  const head = `,"value":[${seconds},"`;
  let text = `{"resultType":"vector","result":[`;
  for (const [index, { labels, value, histogram }] of samples.entries()) {
    text += `${index === 0 ? "" : ","}{"metric":${labels.toJsonText()}`;
    text +=
      histogram === undefined
        ? `${head}${formatNumber(value)}"]}`
        : `,"histogram":[${seconds},${histogramText(histogram)}]}`;
    if (text.length < pieceBytes) continue;
    yield Buffer.from(text);
    text = "";
  }
  yield Buffer.from(`${text}]}`);
}

function* matrixText(series: readonly SeriesValues[]): Generator<Uint8Array> {
  const json = new JsonBuffer();
  json.ascii(`{"resultType":"matrix","result":[`);
  let prefixes: Prefixes | undefined;
  for (const [index, { labels, timestampsMs, values, histograms }] of series.entries()) {
    if (prefixes?.timestampsMs !== timestampsMs) prefixes = prefixesOf(timestampsMs);
    json.text(`${index === 0 ? "" : ","}{"metric":${labels.toJsonText()}`);
    if (histograms !== undefined) yield* writeHistograms(json, histograms);
    if (histograms !== undefined && values.length === 0) {
      json.ascii("}");
      continue;
    }
    json.ascii(',"values":[');
    for (let next = 0; next < values.length; ) {
      next = writeValues(json, prefixes, values, next);
      if (json.length >= pieceBytes) yield json.take();
    }
    json.ascii(values.length === 0 ? "]}" : '"]]}');
  }
  json.ascii("]}");
  yield json.take();
}

function* writeHistograms(json: JsonBuffer, runs: readonly HistogramRun[]): Generator<Uint8Array> {
  let separator = "";
  json.ascii(',"histograms":[');
  for (const { timestampMs, histogram } of histogramSamples(runs)) {
    json.text(`${separator}[${timestampMs / 1_000},${histogramText(histogram)}]`);
    separator = ",";
    if (json.length >= pieceBytes) yield json.take();
  }
  json.ascii("]");
}

/** A bucket starts with the bounds that it includes: 0 for the upper one, 1 for the lower one, and 3 for both. */
function histogramText(histogram: Histogram): string {
  const buckets = populatedBuckets(histogram).map(({ lower, upper, includesLower, includesUpper, count }) => {
    const boundaries = includesLower && includesUpper ? 3 : Number(includesLower);
    return `[${boundaries},"${formatNumber(lower)}","${formatNumber(upper)}","${formatNumber(count)}"]`;
  });
  const totals = `"count":"${formatNumber(histogram.count)}","sum":"${formatNumber(histogram.sum)}"`;
  return buckets.length === 0 ? `{${totals}}` : `{${totals},"buckets":[${buckets.join(",")}]}`;
}

/** The JSON before each value of a series, such as `"],[1700000000,"`. Most series have the same timestamps and share it. */
interface Prefixes {
  readonly timestampsMs: Float64Array;
  readonly bytes: DataView;
  /** Prefix `i` is from `offsets[i]` up to `offsets[i + 1]`. */
  readonly offsets: Int32Array;
}

function prefixesOf(timestampsMs: Float64Array): Prefixes {
  const json = new JsonBuffer();
  const offsets = new Int32Array(timestampsMs.length + 1);
  for (let i = 0; i < timestampsMs.length; i++) {
    json.ascii(i === 0 ? "[" : '"],[');
    json.number(timestampsMs[i]! / 1_000);
    json.ascii(',"');
    offsets[i + 1] = json.length;
  }
  // `JsonBuffer.copy` reads whole words.
  json.ascii("   ");
  return { timestampsMs, bytes: viewOf(json.take()), offsets };
}

/** Writes values from an index on, until the piece is full. @returns the index at which to continue */
function writeValues(
  json: JsonBuffer,
  { bytes, offsets }: Prefixes,
  values: Float64Array,
  first: number,
): number {
  let i = first;
  for (; i < values.length && json.length < pieceBytes; i++) {
    json.copy(bytes, offsets[i]!, offsets[i + 1]!);
    json.number(values[i]!);
  }
  return i;
}
