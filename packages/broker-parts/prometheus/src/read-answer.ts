import { nextQueryTurn } from "@mon/base/node";
import { crc32c } from "@mon/leveldb-check/internal";
import type { Labels, SeriesSamples, SeriesSource } from "@mon/promql";
import { histogramSamples } from "@mon/promql/histograms";
import { valueCountOf } from "@mon/promql/internal";
import snappy from "snappyjs";
import { encodeHistogram } from "./histograms/message.ts";
import { block, number, putVarint, varintSize } from "./proto-writer.ts";
import type { ReadForm, ReadQuery, ReadRequest } from "./read-request.ts";
import { Refusal } from "./refusal.ts";
import { chunksOf } from "./series-chunks.ts";

/** Limits on a remote read response. */
export interface ReadBounds {
  readonly samplesMax: number;
  /** Maximum size of the whole response, as sent. */
  readonly bytesMax: number;
  readonly signal: AbortSignal;
}

/** The number of samples encoded per turn of the event loop, which is one or two milliseconds of work. */
const turnSamples = 5_000;
/**
 * A frame ends when its chunks have this size. Prometheus reads each frame as a separate series, so a series is divided only to stay
 * below its default `chunked_read_limit` of 50 MB.
 */
const frameBytes = 33_554_432;

const headers = {
  samples: {
    "content-type": "application/x-protobuf",
    "content-encoding": "snappy",
    "x-prometheus-remote-read-version": "0.1.0",
  },
  chunks: { "content-type": "application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse" },
} as const satisfies Record<ReadForm, object>;

/** A series, encoded. */
interface EncodedSeries {
  readonly labels: Labels;
  readonly bytes: Buffer;
  /** The size before compression. */
  readonly size: number;
}

/** A remote read response. */
export interface ReadAnswer {
  readonly headers: Readonly<Record<string, string>>;
  readonly pieces: Iterable<Buffer>;
}

/**
 * Runs the queries of a request and encodes the response. Clients merge series from several sources, so the series of each
 * query must be sorted by labels. They are encoded in the order in which they arrive, and the encoded series are sorted
 * afterwards.
 *
 * @throws {Refusal} 422 if the response exceeds the limits
 */
export async function readAnswer(
  source: SeriesSource,
  { queries, form }: ReadRequest,
  bounds: ReadBounds,
): Promise<ReadAnswer> {
  const results: EncodedSeries[][] = [];
  const left = { samples: bounds.samplesMax, bytes: bounds.bytesMax };
  for (const [index, query] of queries.entries()) {
    const encode =
      form === "samples" ? encodeSamples : (series: SeriesSamples) => encodeChunks(series, index);
    results.push(await readQuery(source, query, { encode, left, signal: bounds.signal }));
  }
  return {
    headers: headers[form],
    pieces: form === "samples" ? samplesPieces(results) : bytesOf(results.flat()),
  };
}

async function readQuery(
  source: SeriesSource,
  { startMs, endMs, matchers }: ReadQuery,
  {
    encode,
    left,
    signal,
  }: {
    readonly encode: (series: SeriesSamples) => EncodedSeries;
    readonly left: { samples: number; bytes: number };
    readonly signal: AbortSignal;
  },
): Promise<EncodedSeries[]> {
  const found: EncodedSeries[] = [];
  let turnLeft = turnSamples;
  // The protocol has no warnings, and a response must not lack samples without one.
  const warn = (omission: string): never => {
    throw new Refusal(422, `${omission}: delete those samples, or ask for another range`);
  };
  const request = { matchers, afterMs: startMs - 1, untilMs: endMs, lastOnly: false, warn, signal };
  for await (const batch of source.select(request)) {
    for (const series of batch) {
      const encoded = encode(series);
      found.push(encoded);
      left.samples -= valueCountOf(series);
      left.bytes -= encoded.bytes.length;
      if (left.samples < 0 || left.bytes < 0)
        throw new Refusal(422, "the answer is too large: ask for a shorter range or fewer series");
      turnLeft -= valueCountOf(series) + 10;
      if (turnLeft > 0) continue;
      turnLeft = turnSamples;
      await nextQueryTurn(signal);
      signal.throwIfAborted();
    }
  }
  // The engine is loaded when it is needed: a broker starts faster without it.
  const { Labels } = await import("@mon/promql");
  return found.sort((a, b) => Labels.compare(a.labels, b.labels));
}

function* bytesOf(all: readonly EncodedSeries[]): Generator<Buffer, void, void> {
  for (const { bytes } of all) yield bytes;
}

/**
 * Yields a `prometheus.ReadResponse` in Snappy's block format: the uncompressed size, then the separately compressed pieces. No
 * piece has back-references into another, so they can be concatenated in any order.
 */
function* samplesPieces(results: readonly (readonly EncodedSeries[])[]): Generator<Buffer, void, void> {
  const sizes = results.map((all) => all.reduce((sum, { size }) => sum + size, 0));
  const heads = sizes.map((size) => {
    const head = Buffer.allocUnsafe(1 + varintSize(size));
    head[0] = 0x0a;
    putVarint(head, 1, size);
    return head;
  });
  const total = sizes.reduce((sum, size, i) => sum + size + heads[i]!.length, 0);
  const preamble = Buffer.allocUnsafe(varintSize(total));
  putVarint(preamble, 0, total);
  yield preamble;
  for (const [i, all] of results.entries()) {
    yield compressed(heads[i]!);
    yield* bytesOf(all);
  }
}

/** Compresses a piece with Snappy, and strips the size prefix. */
function compressed(piece: Buffer): Buffer {
  return snappy.compress(piece).subarray(varintSize(piece.length));
}

/** A series as a `prometheus.TimeSeries` of a `QueryResult`. */
function encodeSamples({ labels, timestampsMs, values, histograms }: SeriesSamples): EncodedSeries {
  const samples = Buffer.allocUnsafe(values.length * 22);
  const bits = Buffer.from(values.buffer, values.byteOffset, values.byteLength);
  let length = 0;
  for (let i = 0; i < values.length; i++) {
    const timestampMs = timestampsMs[i]!;
    // Protobuf omits a field whose value is zero.
    const isZero = Object.is(values[i], 0);
    samples[length++] = 0x12;
    samples[length++] = (isZero ? 1 : 10) + varintSize(timestampMs);
    if (!isZero) {
      samples[length++] = 0x09;
      length += bits.copy(samples, length, 8 * i, 8 * i + 8);
    }
    samples[length++] = 0x10;
    length = putVarint(samples, length, timestampMs);
  }
  const histogramFields = Array.from(histogramSamples(histograms), (sample) =>
    block(0x22, encodeHistogram(sample)),
  );
  const series = block(
    0x0a,
    ...encodeLabels(labels),
    samples.subarray(0, length),
    Buffer.concat(histogramFields),
  );
  return { labels, bytes: compressed(series), size: series.length };
}

/**
 * Encodes a series as frames, each with a `prometheus.ChunkedReadResponse`.
 *
 * @param index - the index of its query in the request
 */
function encodeChunks(series: SeriesSamples, index: number): EncodedSeries {
  const { labels } = series;
  const own = encodeLabels(labels);
  const queryIndex = index === 0 ? [] : [number(0x10, index)];
  const frames: Buffer[] = [];
  const chunks: Buffer[] = [];
  let chunkBytes = 0;
  const endFrame = (): void => {
    frames.push(frame(Buffer.concat([block(0x0a, ...own, Buffer.concat(chunks.splice(0))), ...queryIndex])));
    chunkBytes = 0;
  };
  for (const chunk of chunksOf(series)) {
    chunks.push(chunk);
    chunkBytes += chunk.length;
    if (chunkBytes >= frameBytes) endFrame();
  }
  if (chunks.length > 0) endFrame();
  const bytes = Buffer.concat(frames);
  return { labels, bytes, size: bytes.length };
}

/** Frames a message for the stream, by prefixing its length and its checksum. */
function frame(message: Buffer): Buffer {
  const head = Buffer.allocUnsafe(varintSize(message.length) + 4);
  head.writeUInt32BE(crc32c(message, 0, message.length), putVarint(head, 0, message.length));
  return Buffer.concat([head, message]);
}

function encodeLabels(labels: Labels): Buffer[] {
  return Array.from(labels, ([name, value]) =>
    block(0x0a, block(0x0a, Buffer.from(name)), block(0x12, Buffer.from(value))),
  );
}
