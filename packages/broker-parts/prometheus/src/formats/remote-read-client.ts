import { decompress, decompressedSize, InvalidInputError } from "@mon/base/internal";
import { crc32c } from "@mon/leveldb-check/internal";
import type { HistogramSample } from "@mon/promql/histograms";
import { chunkEncodings } from "../histograms/chunk-format.ts";
import { decodeHistogramChunk } from "../histograms/decode-chunk.ts";
import { readHistogram } from "../histograms/message.ts";
import { MalformedRequest, ProtoReader } from "../proto-reader.ts";
import { block, number, putVarint, varintSize } from "../proto-writer.ts";
import { matcherTypes, type ReadQuery } from "../read-request.ts";
import { ChunkReader } from "./chunk-reader.ts";
import { decodeXorChunk } from "./decode-xor-chunk.ts";
import {
  type LabelPair,
  MalformedInput,
  metricNameOf,
  type SeriesSamples,
  staleMarkerBits,
} from "./series-samples.ts";

/** The series and the time range to read. Timestamps are not negative. */
export type RemoteReadQuery = ReadQuery;

/** If it is given, native histograms are not read, and it is called with their number in a series. */
type SkipHistograms = (labels: readonly LabelPair[], samples: number) => void;

/** Prometheus's own limit for a frame. */
const frameBytesMax = 50_000_000;

/**
 * Encodes a remote read request. It asks for streamed chunks, with samples as the fallback.
 *
 * @see https://prometheus.io/docs/prometheus/latest/querying/remote_read_api/
 */
export function remoteReadBody({ startMs, endMs, matchers }: RemoteReadQuery): Buffer {
  const matcherFields = matchers.map(({ type, label, value }) =>
    block(
      0x1a,
      number(0x08, matcherTypes.indexOf(type)),
      block(0x12, Buffer.from(label)),
      block(0x1a, Buffer.from(value)),
    ),
  );
  const query = block(0x0a, number(0x08, startMs), number(0x10, endMs), ...matcherFields);
  const request = Buffer.concat([query, block(0x12, Uint8Array.of(1, 0))]);
  // A Snappy block may consist of one literal: the size, the tag for a four-byte length, and the length minus one.
  const head = Buffer.alloc(varintSize(request.length) + 5, 0xfc);
  head.writeUInt32LE(request.length - 1, putVarint(head, 0, request.length) + 1);
  return Buffer.concat([head, request]);
}

/**
 * Reads a stream of `prometheus.ChunkedReadResponse`. A long series comes in several pieces, and chunks may reach beyond the range.
 *
 * @throws {MalformedInput}
 */
export async function* readChunkedResponse(
  chunks: AsyncIterable<Buffer>,
  skipHistograms?: SkipHistograms,
): AsyncGenerator<SeriesSamples, void, void> {
  await using stream = new ChunkReader(chunks);
  for (let frame = await readFrame(stream); frame !== undefined; frame = await readFrame(stream))
    yield* decodeEach(messagesOf(new ProtoReader(frame)), (series) =>
      chunkedSeriesOf(series, skipHistograms),
    );
}

/**
 * Reads a `prometheus.ReadResponse`, which is compressed as a whole.
 *
 * @param bytesMax - after decompression
 * @throws {MalformedInput}, or {@link RangeError} if it is too large
 */
export function readSampledResponse(
  body: Buffer,
  bytesMax: number,
  skipHistograms?: SkipHistograms,
): Iterable<SeriesSamples> {
  const size = snappy(() => decompressedSize(body));
  if (size > bytesMax)
    throw new InvalidInputError(`expected a response of at most ${bytesMax} bytes, got ${size}`);
  const response = new ProtoReader(snappy(() => decompress(body, Buffer.allocUnsafe(size))));
  const all = function* (): Generator<ProtoReader, void, void> {
    for (const result of messagesOf(response)) yield* messagesOf(result);
  };
  return decodeEach(all(), (series) => sampledSeriesOf(series, skipHistograms));
}

function snappy<Result>(decode: () => Result): Result {
  try {
    return decode();
  } catch (error) {
    throw new MalformedInput(`the response is not compressed with Snappy: ${(error as Error).message}`);
  }
}

/** A frame is its size as a varint, its CRC-32C, and a message. @returns undefined at the end of the stream */
async function readFrame(stream: ChunkReader): Promise<Buffer | undefined> {
  let size = 0;
  for (let factor = 1; ; factor *= 0x80) {
    const [byte] = await stream.read(1);
    if (byte === undefined && factor === 1) return undefined;
    if (byte === undefined) throw new MalformedInput("a frame is cut off");
    size += (byte & 0x7f) * factor;
    if (!(size <= frameBytesMax))
      throw new MalformedInput(`expected a frame of at most ${frameBytesMax} bytes`);
    if (byte < 0x80) break;
  }
  const frame = await stream.read(4 + size);
  // Prometheus writes an error that occurs midway as plain text into the stream.
  if (frame.length < 4 + size || frame.readUInt32BE() !== crc32c(frame, 4, frame.length)) {
    const text = String.fromCharCode(size & 0x7f) + frame.toString("latin1", 0, 200);
    throw new MalformedInput(
      /^[ -~\n]{8,}$/.test(text) ? `it ends with: ${text.trim()}` : "a frame is cut off or damaged",
    );
  }
  return frame.subarray(4);
}

function* decodeEach(
  messages: Iterable<ProtoReader>,
  decode: (series: ProtoReader) => SeriesSamples,
): Generator<SeriesSamples, void, void> {
  try {
    for (const series of messages) yield decode(series);
  } catch (error) {
    throw error instanceof MalformedRequest ? new MalformedInput(error.message) : error;
  }
}

/** Yields the messages in field 1, which holds the results of a response, or the series of a result or a frame. */
function* messagesOf(message: ProtoReader): Generator<ProtoReader, void, void> {
  while (message.hasMore) {
    const tag = message.varint();
    if (tag === 0x0a) yield inner(message);
    else message.skipField(tag);
  }
}

function chunkedSeriesOf(series: ProtoReader, skipHistograms?: SkipHistograms): SeriesSamples {
  const labels: LabelPair[] = [];
  const decoded: ReturnType<typeof decodeXorChunk>[] = [];
  const histograms: HistogramSample[] = [];
  while (series.hasMore) {
    const tag = series.varint();
    if (tag === 0x0a) labels.push(labelOf(inner(series)));
    else if (tag !== 0x12) series.skipField(tag);
    else {
      const { encoding, data } = chunkOf(inner(series));
      if (encoding === chunkEncodings.xor) decoded.push(decodeXorChunk(data));
      else if (encoding !== chunkEncodings.histogram && encoding !== chunkEncodings.floatHistogram)
        throw new MalformedInput(
          `expected a chunk of encoding 1 (XOR), or 2 or 3 (histograms), got ${encoding}`,
        );
      else if (skipHistograms !== undefined) skipHistograms(labels, 256 * (data[0] ?? 0) + (data[1] ?? 0));
      else {
        const chunk = decodeHistogramChunk(data, encoding === chunkEncodings.floatHistogram);
        for (const sample of chunk.histograms) histograms.push(sample);
        const markers = new BigUint64Array(chunk.staleMs.length).fill(staleMarkerBits);
        decoded.push({
          timestampsMs: Float64Array.from(chunk.staleMs),
          values: new Float64Array(markers.buffer),
        });
      }
    }
  }
  const count = decoded.reduce((sum, { values }) => sum + values.length, 0);
  const [timestampsMs, values] = [new Float64Array(count), new Float64Array(count)];
  let at = 0;
  for (const chunk of decoded) {
    timestampsMs.set(chunk.timestampsMs, at);
    values.set(chunk.values, at);
    at += chunk.values.length;
  }
  return { labels, timestampsMs, values, ...(histograms.length > 0 && { histograms }) };
}

function chunkOf(chunk: ProtoReader): { readonly encoding: number; readonly data: Uint8Array } {
  let encoding = 0;
  let data: Uint8Array = new Uint8Array(0);
  while (chunk.hasMore) {
    const tag = chunk.varint();
    if (tag === 0x18) encoding = chunk.varint();
    else if (tag === 0x22) data = chunk.bytes.subarray(chunk.block(), chunk.position);
    else chunk.skipField(tag);
  }
  return { encoding, data };
}

function sampledSeriesOf(series: ProtoReader, skipHistograms?: SkipHistograms): SeriesSamples {
  const labels: LabelPair[] = [];
  const timestampsMs: number[] = [];
  /** The bits of the values, as two 32-bit words each. */
  const words: number[] = [];
  const histograms: HistogramSample[] = [];
  const sample = new ProtoReader(series.bytes);
  while (series.hasMore) {
    const tag = series.varint();
    if (tag === 0x0a) labels.push(labelOf(inner(series)));
    else if (tag === 0x12) readSample(series.enter(sample), timestampsMs, words);
    else if (tag === 0x22 && skipHistograms === undefined) {
      const read = readHistogram(series.enter(sample));
      if ("fault" in read) throw new MalformedInput(`${metricNameOf(labels)}: ${read.fault.message}`);
      if ("histogram" in read) histograms.push(read);
      else {
        timestampsMs.push(read.timestampMs);
        words.push(series.bytes.readInt32LE(read.markerAt), series.bytes.readInt32LE(read.markerAt + 4));
      }
    } else {
      if (tag === 0x22) skipHistograms?.(labels, 1);
      series.skipField(tag);
    }
  }
  return {
    labels,
    timestampsMs: Float64Array.from(timestampsMs),
    values: new Float64Array(Int32Array.from(words).buffer),
    ...(histograms.length > 0 && { histograms }),
  };
}

function readSample(sample: ProtoReader, timestampsMs: number[], words: number[]): void {
  let timestampMs = 0;
  let valueAt = -1;
  while (sample.hasMore) {
    const tag = sample.varint();
    if (tag === 0x09) valueAt = sample.skip(8);
    else if (tag === 0x10) timestampMs = sample.int64();
    else sample.skipField(tag);
  }
  timestampsMs.push(timestampMs);
  if (valueAt < 0) words.push(0, 0);
  else words.push(sample.bytes.readInt32LE(valueAt), sample.bytes.readInt32LE(valueAt + 4));
}

function labelOf(label: ProtoReader): LabelPair {
  const pair: [string, string] = ["", ""];
  while (label.hasMore) {
    const tag = label.varint();
    if (tag === 0x0a || tag === 0x12)
      pair[tag === 0x0a ? 0 : 1] = label.bytes.toString("utf8", label.block(), label.position);
    else label.skipField(tag);
  }
  return pair;
}

function inner(message: ProtoReader): ProtoReader {
  return new ProtoReader(message.bytes, message.block(), message.position);
}
