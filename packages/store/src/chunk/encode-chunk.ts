import { constants, crc32, zstdCompressSync } from "node:zlib";
import { ByteWriter } from "../bytes/byte-writer.ts";
import type { SeriesColumn } from "../read/columns.ts";
import type { Series } from "../sample/sample.ts";
import { chunkId } from "./chunk-id.ts";
import type { Effort } from "./column-format.ts";
import { type ChunkVersion, headerBytesMax, headerFlag, inlineBytesMax } from "./format.ts";
import { writeSeriesList } from "./series-list.ts";
import { writeSummary } from "./summary.ts";
import { TimeSets, writeTimeSets } from "./time-sets.ts";
import { writeColumn } from "./write-column.ts";

/** How to encode a chunk. */
export interface EncodeChunkOptions {
  /**
   * `fast`, the default, picks each column's encoding by heuristics. `small` tries all encodings, including zstd, and keeps the
   * smallest result, which takes several times as long.
   */
  readonly effort?: Effort;
  /**
   * Default 1, which every release reads. Version 2 adds a short summary of each column to the header, which answers query
   * windows that cover the whole chunk.
   */
  readonly version?: ChunkVersion;
}

/** A chunk, in the parts that can be stored and fetched one by one. */
export interface EncodedChunk {
  /** The content id (R3), in two halves. */
  readonly idHigh: number;
  readonly idLow: number;
  /** Series, timestamps, and columns so small that they are part of the header. */
  readonly header: Uint8Array;
  /** The encoded column of each series, in the order given. It is empty when the column is stored in the header. */
  readonly columns: readonly Uint8Array[];
  /** The whole chunk: the header, followed by the columns. `header` and `columns` are views of it. */
  readonly joined: Uint8Array;
}

const nothing = new Uint8Array(0);
const body = new ByteWriter();
/** Columns that are not in the header, one after another. */
const apart = new ByteWriter();
const head = new ByteWriter();

const zstdOptions = { params: { [constants.ZSTD_c_compressionLevel]: 9 } };

/**
 * Encodes the columns of distinct series of one host as a chunk, and keeps no reference to them. The output is deterministic;
 * with `small` this holds only for the same version of zstd. O(samples).
 *
 * @param columns - at least one, none without samples
 * @throws {RangeError} when there are no columns, or a column is empty, does not rise, has parts of different lengths or
 *   more than 2^22 samples, or the timestamps span more than 2^50 ms, or names and labels take more than 64 MiB
 */
export function encodeChunk(
  columns: readonly SeriesColumn[],
  options: EncodeChunkOptions = {},
): EncodedChunk {
  const { effort = "fast", version = 1 } = options;
  for (const one of columns) assertLengths(one);
  return assemble(columns, effort, version, ({ values, flags }) => {
    const start = apart.length;
    writeColumn(apart, values, flags, effort);
    if (!writeEntry(start) && version >= 2) writeSummary(body, values);
  });
}

/** A column whose values and flags `writeColumn` has encoded with the effort `fast`. */
export interface EncodedColumn extends Pick<SeriesColumn, "series" | "timestampsMs"> {
  readonly bytes: Uint8Array;
}

/** Makes the chunk that {@link encodeChunk} makes of the same samples by default, without decoding them. O(bytes). */
export function chunkFromEncoded(columns: readonly EncodedColumn[]): EncodedChunk {
  return assemble(columns, "fast", 1, ({ bytes }) => {
    apart.put(bytes);
    writeEntry(apart.length - bytes.length);
  });
}

function assemble<Column extends Pick<SeriesColumn, "series" | "timestampsMs">>(
  columns: readonly Column[],
  effort: Effort,
  version: ChunkVersion,
  writeValues: (column: Column) => void,
): EncodedChunk {
  if (columns.length === 0) throw new RangeError("expected at least one column, got none");
  const timeSets = new TimeSets();
  const setIndices: number[] = [];
  const series: Series[] = [];
  for (const one of columns) {
    setIndices.push(timeSets.indexOf(one.timestampsMs));
    series.push(one.series);
  }
  const { sets, startMs, endMs } = timeSets;
  if (endMs - startMs > 2 ** 50) {
    throw new RangeError(`expected timestamps at most 2^50 ms apart, got ${startMs} and ${endMs}`);
  }
  body.clear();
  body.varint(Math.abs(startMs));
  body.varint(endMs - startMs);
  writeTimeSets(body, sets, startMs, effort);
  body.varint(columns.length);
  apart.clear();
  const ends: number[] = [];
  for (let i = 0; i < columns.length; i++) {
    if (sets.length > 1) body.varint(setIndices[i]!);
    writeValues(columns[i]!);
    ends.push(apart.length);
  }
  writeSeriesList(body, series);
  if (body.length > headerBytesMax) {
    throw new RangeError(`expected a header of at most ${headerBytesMax} bytes, got ${body.length}`);
  }
  const joined = sealHeader(startMs < 0, effort, version);
  const headerLength = joined.length - apart.length;
  const id = chunkId(joined);
  return {
    idHigh: id.high,
    idLow: id.low,
    header: joined.subarray(0, headerLength),
    columns: ends.map((end, i) => {
      const start = ends[i - 1] ?? 0;
      return start === end ? nothing : joined.subarray(headerLength + start, headerLength + end);
    }),
    joined,
  };
}

function assertLengths({ series, timestampsMs, values, flags }: SeriesColumn): void {
  const { length } = timestampsMs;
  if (values.length === length && flags.length === length) return;
  throw new RangeError(
    `${series.name} has ${length} timestamps, but ${values.length} values and ${flags.length} flags`,
  );
}

/** Writes the header entry for the last column, and moves a small column into the header. @returns whether it was moved */
function writeEntry(start: number): boolean {
  const { bytes } = apart;
  const length = apart.length - start;
  body.varint(length);
  if (length > inlineBytesMax) {
    body.word(crc32(bytes.subarray(start, apart.length)));
    return false;
  }
  body.reserve(length);
  for (let i = 0; i < length; i++) body.bytes[body.length++] = bytes[start + i]!;
  apart.length = start;
  return true;
}

/** The header is compressed only if that saves this many bytes. Decompressing it costs each reader as much as a column or two. */
const savedBytesMin = 256;

/** Assembles the chunk: version, checksum and length, then the header's body, then the columns that are not inline. */
function sealHeader(isNegative: boolean, effort: Effort, version: ChunkVersion): Uint8Array {
  const plain = body.bytes.subarray(0, body.length);
  const compressed = effort === "small" ? zstdCompressSync(plain, zstdOptions) : plain;
  const isCompressed = plain.length - compressed.length >= savedBytesMin;
  const content = isCompressed ? compressed : plain;
  head.clear();
  head.byte(version);
  head.word(0);
  head.byte((isCompressed ? headerFlag.zstd : 0) | (isNegative ? headerFlag.negativeStart : 0));
  if (isCompressed) head.varint(plain.length);
  head.varint(content.length);
  head.put(content);
  const { length } = head;
  head.put(apart.bytes.subarray(0, apart.length));
  const sealed = head.slice();
  const checksum = crc32(sealed.subarray(5, length), version);
  new DataView(sealed.buffer).setUint32(1, checksum, true);
  head.clear();
  return sealed;
}
