import { crc32, zstdDecompressSync } from "node:zlib";
import { StoreError } from "../errors.ts";
import type { SeriesColumn } from "../read/columns.ts";
import type { Series } from "../sample/sample.ts";
import type { TimeRange } from "../sample/time-range.ts";
import { firstFrom } from "../sample/time-range.ts";
import { ByteReader, chunkInvalid } from "./byte-reader.ts";
import { headerBytesMax, headerFlag, inlineBytesMax, newestChunkVersion } from "./format.ts";
import { readColumn } from "./read-column.ts";
import { readSeriesList } from "./series-list.ts";
import { countDistinct } from "./time-sets.ts";
import { WrittenTimeSets } from "./written-time-sets.ts";

/** The header's entry for a column. */
interface ColumnEntry {
  readonly setIndex: number;
  readonly size: number;
  /** The offset of an inline column in the header's body; -1 if the column is stored outside the header. */
  readonly inlineAt: number;
  /** The CRC-32 of a column that is stored outside the header. */
  readonly checksum: number;
}

/**
 * Reads a chunk. The header is verified and parsed immediately, and timestamps and columns are decoded on demand. The object
 * keeps a view of its input, which must not change.
 */
export class Chunk {
  /** A view of the encoded series list. Equal bytes mean equal lists. */
  readonly seriesBytes: Uint8Array;
  /** The first timestamp of any column. */
  readonly startMs: number;
  /** The last timestamp of any column. */
  readonly endMs: number;
  /** Samples in all columns. */
  readonly samples: number;
  readonly #body: Uint8Array;
  readonly #entries: readonly ColumnEntry[];
  readonly #timeSets: WrittenTimeSets;
  readonly #fetch: (index: number) => Uint8Array;
  #series: readonly Series[] | undefined;

  private constructor({ body, isNegative, version }: Header, fetch: (index: number) => Uint8Array) {
    this.#fetch = fetch;
    const reader = new ByteReader(body);
    const magnitude = reader.varint();
    this.startMs = isNegative ? -magnitude : magnitude;
    this.endMs = this.startMs + reader.varint();
    if (!Number.isSafeInteger(this.startMs) || !Number.isSafeInteger(this.endMs)) {
      throw chunkInvalid(`the time range ${this.startMs} to ${this.endMs} is not in whole milliseconds`);
    }
    this.#timeSets = WrittenTimeSets.read(reader, this.startMs, this.endMs);
    const count = reader.count(2);
    this.#entries = readEntries(reader, count, this.#timeSets.count, version >= 2);
    this.seriesBytes = reader.take(reader.remaining);
    this.#body = body;
    let samples = 0;
    for (const { setIndex } of this.#entries) samples += this.#timeSets.lengthOf(setIndex);
    this.samples = samples;
  }

  /**
   * Parses a complete chunk, as `joinChunk` returns it.
   *
   * @throws {StoreError} STORE_CHUNK_INVALID; STORE_VERSION_UNKNOWN when a newer version wrote it
   */
  static parse(bytes: Uint8Array): Chunk {
    const chunk = Chunk.parseLazily(bytes);
    chunk.#readSeries();
    return chunk;
  }

  /**
   * As {@link Chunk.parse}, but the list of series, which is most of a header, is read when it is first asked for.
   *
   * @throws {StoreError} as {@link Chunk.parse} does
   */
  static parseLazily(bytes: Uint8Array): Chunk {
    const header = readHeader(bytes);
    const starts: number[] = [];
    const chunk = new Chunk(header, (index) => {
      const start = starts[index]!;
      return bytes.subarray(start, start + chunk.#entries[index]!.size);
    });
    let end = header.length;
    for (const { inlineAt, size } of chunk.#entries) {
      starts.push(end);
      if (inlineAt < 0) end += size;
    }
    if (end !== bytes.length)
      throw chunkInvalid(`the chunk has ${bytes.length} bytes, but its header says ${end}`);
    return chunk;
  }

  /**
   * Parses a chunk's header. `fetch` supplies a column when it is read, unless the column is inline in the header.
   *
   * @throws {StoreError} STORE_CHUNK_INVALID; STORE_VERSION_UNKNOWN when a newer version wrote it
   */
  static of(header: Uint8Array, fetch: (index: number) => Uint8Array): Chunk {
    const parsed = readHeader(header);
    if (parsed.length !== header.length) {
      throw chunkInvalid(`the header has ${header.length} bytes, but its content takes ${parsed.length}`);
    }
    const chunk = new Chunk(parsed, fetch);
    chunk.#readSeries();
    return chunk;
  }

  /**
   * The series, in the order of the columns. Chunks with equal lists may share the array.
   *
   * @throws {StoreError} STORE_CHUNK_INVALID, after {@link Chunk.parseLazily} only
   */
  get series(): readonly Series[] {
    return this.#series ?? this.#readSeries();
  }

  #readSeries(): readonly Series[] {
    this.#series = readSeriesList(this.seriesBytes, this.#entries.length);
    return this.#series;
  }

  /** Counts the timestamps at which any column has a sample. @throws {StoreError} STORE_CHUNK_INVALID */
  countTimestamps(): number {
    const sets = this.#timeSets;
    return sets.count === 1
      ? sets.lengthOf(0)
      : countDistinct(Array.from({ length: sets.count }, (_, i) => sets.get(i)));
  }

  /** Whether a column is stored outside the header. */
  isApart(index: number): boolean {
    return this.#entry(index).inlineAt < 0;
  }

  /**
   * Decodes the samples of a series, optionally only those in a range. Later samples are not decoded. The caller owns the
   * arrays.
   *
   * @param index - into {@link series}
   * @throws {StoreError} STORE_CHUNK_INVALID when the column or its timestamps are not what was written
   * @throws {RangeError} when there is no such column
   */
  column(index: number, range?: TimeRange): SeriesColumn {
    const entry = this.#entry(index);
    const instants = this.#timeSets.get(entry.setIndex);
    const from = range === undefined ? 0 : firstFrom(instants, range.startMs);
    const to = range === undefined ? instants.length : Math.max(from, firstFrom(instants, range.endMs + 1));
    const { values, flags } = readColumn(this.#reader(entry, index), instants.length, from, to);
    return { series: this.series[index]!, timestampsMs: instants.slice(from, to), values, flags };
  }

  /** The size and the timestamps of a column, from the header. The array is shared, and must not be changed. */
  outlineOf(index: number): { readonly bytes: number; readonly timestampsMs: Float64Array } {
    const { size, setIndex } = this.#entry(index);
    return { bytes: size, timestampsMs: this.#timeSets.get(setIndex) };
  }

  /** All columns, whole, one after another. @throws {StoreError} as {@link column} does */
  *columns(): Generator<SeriesColumn> {
    for (const index of this.series.keys()) yield this.column(index);
  }

  #reader({ inlineAt, size, checksum }: ColumnEntry, index: number): ByteReader {
    if (inlineAt >= 0) return new ByteReader(this.#body, inlineAt, inlineAt + size);
    const bytes = this.#fetch(index);
    if (bytes.length !== size || crc32(bytes) !== checksum) {
      throw chunkInvalid(`column ${index} does not pass its checksum`);
    }
    return new ByteReader(bytes);
  }

  #entry(index: number): ColumnEntry {
    const entry = this.#entries[index];
    if (entry === undefined) {
      throw new RangeError(`expected a column below ${this.#entries.length}, got ${index}`);
    }
    return entry;
  }
}

/** A header whose checksum has been verified. */
interface Header {
  /** The total size in bytes, including the fields before the body. */
  readonly length: number;
  readonly body: Uint8Array;
  readonly isNegative: boolean;
  readonly version: number;
}

function readHeader(bytes: Uint8Array): Header {
  const reader = new ByteReader(bytes);
  const found = reader.byte();
  const checksum = reader.word();
  const flags = reader.byte();
  const isCompressed = (flags & headerFlag.zstd) !== 0;
  if (flags > (headerFlag.zstd | headerFlag.negativeStart)) {
    throw chunkInvalid(`the header has unknown flags: ${flags}`);
  }
  const plainLength = isCompressed ? reader.varint() : 0;
  const content = reader.take(reader.varint());
  const length = reader.position;
  // All versions have the same framing, and the version seeds the checksum. A corrupted version byte is therefore reported as
  // damage, not as a newer version.
  if (crc32(bytes.subarray(5, length), found) !== checksum) {
    throw chunkInvalid("the header of the chunk is damaged");
  }
  if (found < 1 || found > newestChunkVersion) {
    throw new StoreError(
      "STORE_VERSION_UNKNOWN",
      `expected a chunk of version 1 to ${newestChunkVersion}, got ${found}`,
    );
  }
  return {
    length,
    version: found,
    body: isCompressed ? inflate(content, plainLength) : content,
    isNegative: (flags & headerFlag.negativeStart) !== 0,
  };
}

function inflate(content: Uint8Array, length: number): Uint8Array {
  if (length > headerBytesMax || length === 0) {
    throw chunkInvalid(`expected a header of 1 to ${headerBytesMax} bytes, got ${length}`);
  }
  let body: Uint8Array;
  try {
    body = zstdDecompressSync(content, { maxOutputLength: length });
  } catch (cause) {
    throw chunkInvalid("the header cannot be decompressed", cause);
  }
  if (body.length !== length)
    throw chunkInvalid(`the header has ${body.length} bytes, but declares ${length}`);
  return body;
}

function readEntries(
  reader: ByteReader,
  count: number,
  setCount: number,
  hasSummaries: boolean,
): ColumnEntry[] {
  const entries: ColumnEntry[] = [];
  for (let i = 0; i < count; i++) {
    const setIndex = setCount > 1 ? reader.varint() : 0;
    if (setIndex >= setCount)
      throw chunkInvalid(`expected the index of a timestamp set below ${setCount}, got ${setIndex}`);
    const size = reader.varint();
    if (size <= inlineBytesMax) {
      entries.push({ setIndex, size, inlineAt: reader.skip(size), checksum: 0 });
      continue;
    }
    const checksum = reader.word();
    const summaryBytes = hasSummaries ? reader.byte() : 0;
    reader.skip(summaryBytes);
    entries.push({ setIndex, size, inlineAt: -1, checksum });
  }
  return entries;
}
