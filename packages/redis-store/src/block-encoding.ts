import {
  decodeSamples,
  encodeChunk,
  type SeriesColumn,
  StoreError,
  seriesKey,
  type TimeRange,
} from "@mon/store";
import {
  type ChunkVersion,
  ColumnBuilder,
  type ColumnFragment,
  type EncodedChunk,
  mergeColumns,
  payloadBytesOf,
} from "@mon/store/internal";
import { chunkFrom, type FoundChunk } from "./read/chunk-reader.ts";
import type { Segment } from "./segments/sections.ts";
import { SegmentBuilder } from "./segments/segment-builder.ts";
import type { ValueRow } from "./segments/value-rows.ts";

// Packing and deleting turn stored data into new segments or chunks. That is CPU work without I/O, so it is described as a job of
// plain data, which runs either in the calling thread or in the encoder thread.

/** Whole fragments and chunks of one block. */
export interface BlockParts {
  /** Sorted by timestamp. */
  readonly fragments: readonly { readonly timestampMs: number; readonly bytes: Uint8Array }[];
  readonly chunks: readonly Pick<FoundChunk, "header" | "columns">[];
}

/** A job that encodes all samples of a block as one chunk. */
export interface ChunkJob extends BlockParts {
  readonly format: "chunk";
  readonly version: ChunkVersion;
}

/** A job that builds one segment from selected hours of other segments, and from the unpacked samples of at most one block. */
export interface SegmentJob {
  readonly format: "segment";
  readonly id: string;
  readonly originMs: number;
  readonly isPartial: boolean;
  readonly segments: readonly Segment[];
  readonly hours: number;
  /** Fragments with columns, of any blocks of the day. */
  readonly tables?: readonly Pick<ColumnFragment, "bytes" | "columns">[];
  readonly block?: BlockParts & {
    /** Fragments that are stored as values only, grouped by series list. */
    readonly lists: readonly { readonly seriesList: Uint8Array; readonly rows: readonly ValueRow[] }[];
  };
}

/** A job that rewrites a segment without the samples that some series have in a time range. */
export interface CutJob {
  readonly format: "cut";
  readonly id: string;
  readonly segment: Segment;
  /** The ids of the series to cut, as string keys. */
  readonly seriesIds: readonly string[];
  readonly range: TimeRange;
}

/** Plain data, which can be sent to another thread. */
export type EncodingJob = ChunkJob | SegmentJob | CutJob;

export type Encoding =
  | { readonly kind: "chunk"; readonly chunk: EncodedChunk }
  | { readonly kind: "segment"; readonly segment: Segment }
  /** The input must stay as it is: it has no samples, or its names and labels are too long to encode. */
  | { readonly kind: "left" }
  /** A cut found no samples to remove (`unchanged`), or removed all of them (`empty`). */
  | { readonly kind: "unchanged" | "empty" }
  /** The input could not be decoded, so the caller must not delete it. */
  | { readonly kind: "damaged"; readonly reason: string };

export function encode(job: EncodingJob): Encoding {
  try {
    if (job.format === "cut") return cutSegment(job);
    return job.format === "chunk" ? makeChunk(job) : makeSegment(job);
  } catch (error) {
    if (error instanceof RangeError) return { kind: "left" };
    if (error instanceof StoreError) return { kind: "damaged", reason: error.message };
    throw error;
  }
}

/** Returns the size of a job's input. */
export function bytesOfJob(job: EncodingJob): number {
  if (job.format === "chunk") return bytesOfParts(job);
  if (job.format === "cut") return job.segment.name.bytes;
  let bytes = job.block === undefined ? 0 : bytesOfParts(job.block);
  for (const table of job.tables ?? []) bytes += payloadBytesOf(table);
  for (const { name } of job.segments) bytes += name.bytes;
  for (const { seriesList, rows } of job.block?.lists ?? []) {
    bytes += seriesList.length;
    for (const row of rows) bytes += 30 + row.bytes.length;
  }
  return bytes;
}

function bytesOfParts({ fragments, chunks }: BlockParts): number {
  let bytes = 0;
  for (const fragment of fragments) bytes += 16 + fragment.bytes.length;
  for (const { header, columns } of chunks) {
    bytes += 16 + header.length;
    for (const column of columns.values()) bytes += 20 + column.length;
  }
  return bytes;
}

function makeChunk(job: ChunkJob): Encoding {
  const columns = foldColumns(columnsOf(job));
  if (columns.length === 0) return { kind: "left" };
  return { kind: "chunk", chunk: encodeChunk(columns, { effort: "small", version: job.version }) };
}

function makeSegment(job: SegmentJob): Encoding {
  const { block } = job;
  const builder = new SegmentBuilder(job.originMs);
  for (const segment of job.segments) builder.addSegment(segment, job.hours);
  if (block !== undefined) {
    for (const { seriesList, rows } of block.lists) builder.addRows(seriesList, rows);
    for (const column of columnsOf(block)) builder.addColumn(column);
  }
  for (const { bytes, columns } of job.tables ?? []) {
    const { timestampsMs } = columns;
    const rows = timestampsMs.length;
    const noFlags = new Uint32Array(rows);
    for (const [place, series] of decodeSamples(bytes).entries()) {
      const values = columns.values.subarray(rows * place, rows * (place + 1));
      const flags = series.flags === 0 ? noFlags : new Uint32Array(rows).fill(series.flags);
      builder.addColumn({ series, timestampsMs, values, flags });
    }
  }
  const segment = builder.build(job);
  return segment === undefined ? { kind: "left" } : { kind: "segment", segment };
}

function cutSegment({ id, segment, seriesIds, range }: CutJob): Encoding {
  const { originMs, hours, isPartial } = segment.name;
  const builder = new SegmentBuilder(originMs);
  builder.addSegment(segment, hours);
  if (!builder.cut(seriesIds, range)) return { kind: "unchanged" };
  const rest = builder.build({ id, isPartial });
  return rest === undefined ? { kind: "empty" } : { kind: "segment", segment: rest };
}

function* columnsOf({ fragments, chunks }: BlockParts): Generator<SeriesColumn> {
  for (const { header, columns } of chunks) yield* chunkFrom(header, columns).columns();
  const builder = new ColumnBuilder(() => true);
  for (const { timestampMs, bytes } of fragments) builder.add(timestampMs, bytes);
  yield* builder.take();
}

/** Merges the columns of each series into one (R4), and sorts the result by series key. */
function foldColumns(columns: Iterable<SeriesColumn>): SeriesColumn[] {
  const parts = new Map<string, SeriesColumn[]>();
  for (const column of columns) {
    const key = seriesKey(column.series);
    const known = parts.get(key);
    if (known === undefined) parts.set(key, [column]);
    else known.push(column);
  }
  return [...parts]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, same]) => (same.length === 1 ? same[0]! : mergeColumns(same).column));
}
