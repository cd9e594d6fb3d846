/** A page holds the samples of one series in one block. An extent is a sequence of pages of one series. */
import type { Kind, TimeRange } from "@mon/store";
import {
  ByteReader,
  ByteWriter,
  type ColumnMemory,
  cutSamples,
  decodeColumn,
  writeColumn,
} from "@mon/store/internal";
import { viewOf } from "../database/key.ts";
import { checksumBytes, hourRadix } from "./format.ts";

/** Samples of one series, ascending by timestamp. */
export interface Samples {
  readonly timestampsMs: Float64Array;
  readonly values: Float64Array;
  /** Undefined when no sample has flags. */
  readonly flags: Uint32Array | undefined;
}

/** Encoded bytes in memory. */
export interface Encoded {
  readonly memory: ColumnMemory;
  readonly start: number;
  readonly end: number;
}

export interface Page extends Encoded {
  readonly times: TimeSet;
  /** A series may change its kind from block to block, but all pages of an extent have the same kind. */
  readonly kind: Kind;
}

/** A block has no more samples of one series than it has milliseconds. */
const pageSamplesMax = 3_600_000;
const scratch = new ByteWriter();

/** The timestamps of a page. The series of one scrape share them. */
export class TimeSet {
  readonly blockStartMs: number;
  readonly count: number;
  /** A column of offsets from the start of the block. */
  readonly encoded: Encoded;
  /** The set's number in the segment that is being written; see `SegmentWriter`. */
  writtenAs: number | undefined;
  #timestampsMs: Float64Array | undefined;

  constructor(blockStartMs: number, count: number, encoded: Encoded) {
    this.blockStartMs = blockStartMs;
    this.count = count;
    this.encoded = encoded;
  }

  static of(blockStartMs: number, timestampsMs: Float64Array): TimeSet {
    const values = timestampsMs.map((timestampMs) => timestampMs - blockStartMs);
    return new TimeSet(blockStartMs, values.length, encodeValues(values, undefined));
  }

  /** Reads what {@link TimeSet.write} wrote. */
  static read(reader: ByteReader, memory: ColumnMemory, blockStartMs: number): TimeSet {
    const count = reader.varint();
    if (count < 1 || count > pageSamplesMax)
      throw new RangeError(`expected 1 to ${pageSamplesMax} samples in a page, got ${count}`);
    const start = reader.skip(reader.varint());
    return new TimeSet(blockStartMs, count, { memory, start, end: reader.position });
  }

  static skip(reader: ByteReader): void {
    reader.varint();
    reader.skip(reader.varint());
  }

  write(out: ByteWriter): void {
    out.varint(this.count);
    putEncoded(out, this.encoded);
  }

  /** The array is shared, and must not be changed. */
  get timestampsMs(): Float64Array {
    if (this.#timestampsMs === undefined) {
      this.#timestampsMs = new Float64Array(this.count);
      this.decodeInto(this.#timestampsMs, 0);
    }
    return this.#timestampsMs;
  }

  decodeInto(target: Float64Array, at: number): void {
    const { encoded, count, blockStartMs } = this;
    decodeColumn(encoded.memory, encoded.start, encoded.end, count, target, at, blockStartMs);
  }
}

/** The shared time sets of one block of a host. */
export interface BlockTimes {
  readonly blockStartMs: number;
  readonly sets: readonly TimeSet[];
}

export function memoryOf(bytes: Uint8Array): ColumnMemory {
  return { bytes, view: viewOf(bytes) };
}

function encodeValues(values: Float64Array, flags: Uint32Array | undefined): Encoded {
  scratch.clear();
  writeColumn(scratch, values, flags, "fast");
  const end = scratch.length;
  const bytes = Buffer.allocUnsafe(end + checksumBytes);
  bytes.set(scratch.bytes.subarray(0, end));
  return { memory: memoryOf(bytes), start: 0, end };
}

/** Writes a length and that many bytes. */
export function putEncoded(out: ByteWriter, { memory: { bytes }, start, end }: Encoded): void {
  out.varint(end - start);
  out.reserve(end - start);
  const target = out.bytes;
  let at = out.length;
  // Most pages are so short that a loop is faster than creating a view for `set`.
  for (let i = start; i < end; i++) target[at++] = bytes[i]!;
  out.length = at;
}

/**
 * Appends the pages of an extent to a list.
 *
 * @param blocks - by hour of the window; pages of the other hours are skipped
 */
export function readPages(
  { memory, start, end }: Encoded,
  kind: number,
  blocks: readonly (BlockTimes | undefined)[],
  pages: Page[],
): void {
  const reader = new ByteReader(memory.bytes, start, end);
  while (reader.remaining > 0) {
    const head = reader.varint();
    const set = Math.floor(head / hourRadix);
    // `%` would call a library function, because a varint need not be a small integer.
    const block = blocks[head & (hourRadix - 1)];
    const times = set === 0 ? TimeSet.read(reader, memory, block?.blockStartMs ?? 0) : block?.sets[set - 1];
    const body = reader.skip(reader.varint());
    if (block === undefined) continue;
    if (times === undefined) throw new RangeError(`a page refers to the unknown time set ${set}`);
    // The index holds only valid kinds.
    pages.push({ times, kind: kind as Kind, memory, start: body, end: reader.position });
  }
}

/** Returns the kind of the fold of some pages (R4). */
export function kindOf(pages: readonly Page[]): Kind {
  let least = pages[0]!.kind;
  for (const { kind } of pages) if (kind < least) least = kind;
  return least;
}

function decodePage({ times, memory, start, end }: Page): Samples {
  const values = new Float64Array(times.count);
  const flags = decodeColumn(memory, start, end, times.count, values, 0);
  return { timestampsMs: times.timestampsMs, values, flags };
}

/** Returns a page without the samples in some ranges: the same object if these have none, and undefined if they have all. */
function cutPage(page: Page, ranges: readonly TimeRange[]): Page | undefined {
  const { timestampsMs, blockStartMs } = page.times;
  const [firstMs, lastMs] = [timestampsMs[0]!, timestampsMs.at(-1)!];
  if (ranges.some(({ startMs, endMs }) => startMs <= firstMs && endMs >= lastMs)) return undefined;
  if (!ranges.some(({ startMs, endMs }) => startMs <= lastMs && endMs >= firstMs)) return page;
  const rest = ranges.reduce(cutSamples, decodePage(page));
  if (rest.values.length === 0) return undefined;
  const times = TimeSet.of(blockStartMs, rest.timestampsMs);
  return { times, kind: page.kind, ...encodeValues(rest.values, rest.flags) };
}

/** Replaces the pages of a list, from an index on, by what is left of them without some ranges. */
export function cutPages(pages: Page[], from: number, ranges: readonly TimeRange[]): void {
  pages.push(...pages.splice(from).flatMap((page) => cutPage(page, ranges) ?? []));
}
