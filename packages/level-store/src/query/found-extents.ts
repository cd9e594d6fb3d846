import type { Kind, TimeRange } from "@mon/store";
import type { Span } from "../segments/format.ts";
import type { Encoded } from "../segments/page.ts";
import type { Group, SegmentHost, TargetDirectory } from "../segments/segment-index.ts";
import type { Segment } from "../segments/segment-list.ts";

/** A range of bytes within a file block of a segment. */
export interface Location {
  readonly fileBlock: Span;
  /** Identifies the file block within one search. A file block may have several ids. */
  readonly fileBlockId: number;
  readonly offset: number;
  readonly length: number;
}

/** A host in a segment, as one query sees it. The location is that of its time sets. */
export interface HostInSegment extends Location {
  readonly segment: Segment;
  readonly host: SegmentHost;
  /** The range that was searched. */
  readonly range: TimeRange;
  /** One bit for each hour that is visible and may have samples of the range. */
  readonly hours: number;
}

/** Where a segment has pages of a series. */
export interface FoundExtent extends Location {
  readonly place: HostInSegment;
  readonly shape: number;
  readonly target: number;
  readonly kind: Kind;
  /** One bit for each hour from its first to its last page. */
  readonly hours: number;
  /** The ranges in which tombstones or the expiry hide some of its samples; undefined when there are none. */
  readonly deleted: readonly TimeRange[] | undefined;
}

/** An entry of a group's index, with what the search has found out about it. */
interface IndexEntry extends Pick<FoundExtent, "shape" | "target" | "deleted"> {
  /** The result of {@link FoundExtents.addPlace}. */
  readonly place: number;
  readonly group: Group;
  readonly index: number;
}

/** The extents of one host, as a linked list of rows in {@link FoundExtents}. */
export interface ExtentChain {
  extentCount: number;
  lastExtent: number;
}

/** The columns of a row. `previous` is the row of the host's preceding extent. */
const column = {
  place: 0,
  target: 1,
  shape: 2,
  kind: 3,
  hours: 4,
  fileBlockId: 5,
  offset: 6,
  length: 7,
  previous: 8,
} as const;
const columns = 9;
/** A host's rows are reserved this many at a time, so that they are adjacent in memory. It divides `rowsPerChunk`. */
const rowsPerRun = 8;
const rowsPerChunk = 512;

/**
 * The extents that a search has found, as rows of numbers. They live as long as the query, so objects would be copied to the old
 * generation, and a large query would take more time for each series than a small one.
 *
 * Indexes are ordered by metric, but series are read by host. A row is therefore a complete copy of its index entry, made while the
 * search passes over the index in order. Looking the entry up again would miss the processor's cache in each of the index's arrays.
 */
export class FoundExtents {
  readonly #chunks: Int32Array[] = [];
  readonly #places: HostInSegment[] = [];
  /** These two are indexed by file block id. */
  readonly #fileBlocks: Span[] = [];
  readonly #indexBytes: number[] = [];
  readonly #deleted = new Map<number, readonly TimeRange[]>();
  #lastFileBlockId = 0;
  #reservedRows = 0;
  #size = 0;
  readonly #hold: ((bytes: number) => void) | undefined;

  /** @param hold - called before memory is allocated */
  constructor(hold?: (bytes: number) => void) {
    this.#hold = hold;
  }

  get size(): number {
    return this.#size;
  }

  /** Returns the number by which extents refer to a place. */
  addPlace(
    { segment, host, range, hours }: Omit<HostInSegment, keyof Location>,
    { times }: TargetDirectory,
  ): number {
    const fileBlock = times.fileBlockOf(host.index);
    const last = this.#places.at(-1);
    const fileBlockId = last?.fileBlock === fileBlock ? last.fileBlockId : this.#addFileBlock(fileBlock, 0);
    const offset = times.offsets[host.index]!;
    const length = times.lengths[host.index]!;
    return this.#places.push({ fileBlock, fileBlockId, offset, length, segment, host, range, hours }) - 1;
  }

  place(number: number): HostInSegment {
    return this.#places[number]!;
  }

  /** Appends an extent to those of a host. */
  add(chain: ExtentChain, { place, group, index, shape, target, deleted }: IndexEntry): void {
    const { layout } = group;
    const fileBlock = layout.fileBlockOf(index);
    if (this.#fileBlocks[this.#lastFileBlockId] !== fileBlock)
      this.#lastFileBlockId = this.#addFileBlock(fileBlock, group.indexBytesPerExtent);
    const row = chain.extentCount % rowsPerRun === 0 ? this.#reserveRun() : chain.lastExtent + 1;
    if (deleted !== undefined) this.#deleted.set(row, deleted);
    const chunk = this.#chunks[Math.floor(row / rowsPerChunk)]!;
    const at = (row % rowsPerChunk) * columns;
    chunk[at + column.place] = place;
    chunk[at + column.target] = target;
    chunk[at + column.shape] = shape;
    chunk[at + column.kind] = group.kinds[index]!;
    chunk[at + column.hours] = group.hours[index]!;
    chunk[at + column.fileBlockId] = this.#lastFileBlockId;
    chunk[at + column.offset] = layout.offsets[index]!;
    chunk[at + column.length] = layout.lengths[index]!;
    chunk[at + column.previous] = chain.lastExtent;
    chain.lastExtent = row;
    chain.extentCount++;
    this.#size++;
  }

  /** Returns new objects for the extents of a host, in the order in which they were added. */
  of({ extentCount, lastExtent }: ExtentChain): FoundExtent[] {
    const extents = new Array<FoundExtent>(extentCount);
    for (let i = extentCount - 1, row = lastExtent; i >= 0; i--) {
      const chunk = this.#chunks[Math.floor(row / rowsPerChunk)]!;
      const at = (row % rowsPerChunk) * columns;
      const fileBlockId = chunk[at + column.fileBlockId]!;
      extents[i] = {
        fileBlock: this.#fileBlocks[fileBlockId]!,
        fileBlockId,
        offset: chunk[at + column.offset]!,
        length: chunk[at + column.length]! >>> 0,
        place: this.#places[chunk[at + column.place]!]!,
        shape: chunk[at + column.shape]!,
        target: chunk[at + column.target]!,
        // An index holds only valid kinds.
        kind: (chunk[at + column.kind]! >>> 0) as Kind,
        hours: chunk[at + column.hours]!,
        deleted: this.#deleted.size === 0 ? undefined : this.#deleted.get(row),
      };
      row = chunk[at + column.previous]!;
    }
    return extents;
  }

  /** Returns the size of an extent in its file, with its share of the index. */
  storedBytesOf({ length, fileBlockId }: FoundExtent): number {
    return length + this.#indexBytes[fileBlockId]!;
  }

  #addFileBlock(fileBlock: Span, indexBytesPerExtent: number): number {
    this.#indexBytes.push(indexBytesPerExtent);
    return this.#fileBlocks.push(fileBlock) - 1;
  }

  /** Returns the first row of a new run. */
  #reserveRun(): number {
    const row = this.#reservedRows;
    if (row % rowsPerChunk === 0) {
      this.#hold?.(Int32Array.BYTES_PER_ELEMENT * rowsPerChunk * columns);
      this.#chunks.push(new Int32Array(rowsPerChunk * columns));
    }
    this.#reservedRows += rowsPerRun;
    return row;
  }
}

/** Returns the bytes at a location. @param file block - undefined when it is damaged */
export function bytesAt({ offset, length }: Location, fileBlock: Encoded | undefined): Encoded | undefined {
  return (
    fileBlock && {
      memory: fileBlock.memory,
      start: fileBlock.start + offset,
      end: fileBlock.start + offset + length,
    }
  );
}
