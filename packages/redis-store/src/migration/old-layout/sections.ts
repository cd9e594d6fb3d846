/**
 * Reads the values that a segment consists of: its series list, its time sets, and its groups. `docs/formats/redis-old.md` describes
 * the bytes. All functions throw a `StoreError` when the bytes are damaged.
 */
import { crc32, zstdDecompressSync } from "node:zlib";
import { blockMs, type Kind, StoreError } from "@mon/store";
import { ByteReader, type ColumnMemory, decodeColumn } from "@mon/store/internal";
import type { SegmentName } from "./segment-field.ts";
import { seriesListIdFrom } from "./series-list-id.ts";

/** A whole segment: its name and all its stored values. */
export interface Segment {
  readonly name: SegmentName;
  /** The series list, compressed with zstd. */
  readonly seriesList: Uint8Array;
  /** The time sets, then the groups. */
  readonly sections: readonly Uint8Array[];
}

/** An encoded column within a section. */
interface EncodedColumn {
  readonly memory: ColumnMemory;
  readonly start: number;
  readonly end: number;
}

/** Timestamps of one block, as offsets from its start. The series of one scrape share them. */
export interface TimeSet extends EncodedColumn {
  readonly blockStartMs: number;
  readonly count: number;
}

/** The values of one series in one block. */
export interface Page extends EncodedColumn {
  readonly times: TimeSet;
  readonly kind: Kind;
}

/** The two lowest bits of a page's head are its kind. This value means that the kind follows. */
const otherKind = 3;
const checksumBytes = 4;
/** Limits what a forged series list can make its reader allocate. */
const seriesListBytesMax: number = 256 * 1024 * 1024;

/** Returns the checksum of a section's content. It starts from the segment's id and the section's number, so a swap is detected. */
function checksumOf(id: string, section: number, content: Uint8Array): number {
  const seed =
    (id.charCodeAt(0) << 24) | (id.charCodeAt(1) << 16) | (id.charCodeAt(2) << 8) | id.charCodeAt(3);
  return crc32(content, (seed ^ section) >>> 0);
}

/** Verifies a section. Its checksum also serves as the padding that `decodeColumn` needs. */
export function openSection({ id }: SegmentName, section: number, bytes: Uint8Array): ColumnMemory {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const end = bytes.length - checksumBytes;
  if (end < 0 || checksumOf(id, section, bytes.subarray(0, end)) !== view.getUint32(end, true))
    throw new StoreError("STORE_CORRUPT", `section ${section} does not pass its checksum`);
  return { bytes, view };
}

/** Decompresses and verifies the series list of a segment. */
export function openSeriesList({ seriesListId }: SegmentName, compressed: Uint8Array): Uint8Array {
  let list: Uint8Array;
  try {
    list = zstdDecompressSync(compressed, { maxOutputLength: seriesListBytesMax });
  } catch (cause) {
    throw new StoreError("STORE_CORRUPT", "the series list cannot be decompressed", { cause });
  }
  if (seriesListIdFrom(list) !== seriesListId)
    throw new StoreError("STORE_CORRUPT", "the series list does not match its id");
  return list;
}

/** Returns the time sets by number. Those of other hours than the given ones are undefined. */
export function readTimeSets(
  { originMs }: SegmentName,
  memory: ColumnMemory,
  hours: number,
): (TimeSet | undefined)[] {
  const reader = contentOf(memory);
  const sets: (TimeSet | undefined)[] = [];
  while (reader.remaining > 0) {
    const hour = reader.byte();
    const count = reader.varint();
    const start = reader.skip(reader.varint());
    const blockStartMs = originMs + hour * blockMs;
    sets.push(hours & (1 << hour) ? { memory, start, end: reader.position, blockStartMs, count } : undefined);
  }
  return sets;
}

/** Decodes a time set into `target`, from index `at` on. */
export function decodeTimeSet(times: TimeSet, target: Float64Array, at: number): void {
  const { memory, start, end, blockStartMs, count } = times;
  decodeColumn(memory, start, end, count, target, at, blockStartMs);
}

/**
 * Reads the pages of series in a group, except those whose time set is undefined.
 *
 * @param pagesOf - returns the array to which the pages of a series are appended, or undefined to skip the series
 */
export function readPages(
  memory: ColumnMemory,
  timeSets: readonly (TimeSet | undefined)[],
  pagesOf: (high: number, low: number) => Page[] | undefined,
): void {
  const reader = contentOf(memory);
  while (reader.remaining > 0) {
    const idStart = reader.skip(8);
    const entryEnd = reader.varint() + reader.position;
    const pages = pagesOf(memory.view.getUint32(idStart), memory.view.getUint32(idStart + 4));
    while (pages !== undefined && reader.position < entryEnd) {
      const head = reader.varint();
      // A newer version may know more kinds, which are kept.
      const kind = ((head & 3) === otherKind ? reader.varint() : head & 3) as Kind;
      const start = reader.skip(reader.varint());
      const times = timeSets[head >>> 2];
      if (times !== undefined) pages.push({ memory, start, end: reader.position, times, kind });
    }
    reader.position = entryEnd;
  }
}

function contentOf({ bytes }: ColumnMemory): ByteReader {
  return new ByteReader(bytes, 0, bytes.length - checksumBytes);
}
