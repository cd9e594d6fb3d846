import { formatNumber, type QueryResult, type SeriesValues, type VectorSample } from "@mon/promql";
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
  for (const [index, { labels, value }] of samples.entries()) {
    text += `${index === 0 ? "" : ","}{"metric":${labels.toJsonText()}${head}${formatNumber(value)}"]}`;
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
  for (const [index, { labels, timestampsMs, values }] of series.entries()) {
    if (prefixes?.timestampsMs !== timestampsMs) prefixes = prefixesOf(timestampsMs);
    json.text(`${index === 0 ? "" : ","}{"metric":${labels.toJsonText()},"values":[`);
    for (let next = 0; next < values.length; ) {
      next = writeValues(json, prefixes, values, next);
      if (json.length >= pieceBytes) yield json.take();
    }
    json.ascii(values.length === 0 ? "]}" : '"]]}');
  }
  json.ascii("]}");
  yield json.take();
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
