import type { Kind, TimeRange } from "@mon/store";
import { blockMs } from "@mon/store";
import type { SeriesVisitor } from "../head/entries.ts";
import type { Span } from "../segments/format.ts";
import type { HostHours, SegmentHost } from "../segments/host-list.ts";
import { NumberTable } from "../segments/number-table.ts";
import type { Encoded } from "../segments/page.ts";
import type { Group, TargetDirectory } from "../segments/segment-index.ts";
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
  readonly host: HostHours;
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

/** The places of a host with several targets, by their numbers. */
export type HostPlaces = Map<number, HostInSegment>;

/** The columns of a row. `previous` is the row of the target's preceding extent. */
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
/** The columns of a place. Its times are relative to the start of the segment's window. */
const ofPlace = {
  segment: 0,
  fileBlockId: 1,
  offset: 2,
  length: 3,
  hours: 4,
  hostHours: 5,
  firstBlock: 6,
  min: 7,
  max: 8,
} as const;

/** The columns of a target, whose extents are a linked list of rows. `endRow` follows the rows that are reserved for it. */
const ofTarget = { extents: 0, lastRow: 1, endRow: 2 } as const;

/** A target reserves as many rows at a time as it has, up to this number, so that they are adjacent in memory. */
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
  readonly #range: TimeRange;
  readonly #segments: Segment[] = [];
  readonly #places: NumberTable;
  readonly #targets: NumberTable;
  /** These two are indexed by file block id. */
  readonly #fileBlocks: Span[] = [];
  readonly #indexBytes: number[] = [];
  readonly #deleted = new Map<number, readonly TimeRange[]>();
  #lastFileBlockId = 0;
  #lastTimesBlockId = 0;
  #reservedRows = 0;
  #size = 0;
  readonly #hold: ((bytes: number) => void) | undefined;

  /** @param hold - called before memory is allocated */
  constructor(range: TimeRange, hold?: (bytes: number) => void) {
    this.#range = range;
    this.#places = new NumberTable(Object.keys(ofPlace).length, hold);
    this.#targets = new NumberTable(Object.keys(ofTarget).length, hold);
    this.#hold = hold;
  }

  get size(): number {
    return this.#size;
  }

  /** Returns the number by which extents refer to a place. */
  addPlace(segment: Segment, host: SegmentHost, hours: number, { times }: TargetDirectory): number {
    if (this.#segments.at(-1) !== segment) this.#segments.push(segment);
    const fileBlock = times.fileBlockOf(host.index);
    if (this.#fileBlocks[this.#lastTimesBlockId] !== fileBlock)
      this.#lastTimesBlockId = this.#addFileBlock(fileBlock, 0);
    const windowMs = segment.info.startHour * blockMs;
    const places = this.#places;
    const place = places.add();
    places.set(place, ofPlace.segment, this.#segments.length - 1);
    places.set(place, ofPlace.fileBlockId, this.#lastTimesBlockId);
    places.set(place, ofPlace.offset, times.offsets[host.index]!);
    places.set(place, ofPlace.length, times.lengths[host.index]!);
    places.set(place, ofPlace.hours, hours);
    places.set(place, ofPlace.hostHours, host.hours);
    places.set(place, ofPlace.firstBlock, host.firstBlockMs - windowMs);
    places.set(place, ofPlace.min, host.minMs - windowMs);
    places.set(place, ofPlace.max, host.maxMs - windowMs);
    return place;
  }

  /** Returns the number of a target's extents. */
  countOf(target: number): number {
    return target < this.#targets.size ? this.#targets.get(target, ofTarget.extents) : 0;
  }

  /** Appends an extent to those of its target. */
  add({ place, group, index, shape, target, deleted }: IndexEntry): void {
    const targets = this.#targets;
    while (targets.size <= target) targets.add();
    const count = targets.get(target, ofTarget.extents);
    const previous = targets.get(target, ofTarget.lastRow);
    const { layout } = group;
    const fileBlock = layout.fileBlockOf(index);
    if (this.#fileBlocks[this.#lastFileBlockId] !== fileBlock)
      this.#lastFileBlockId = this.#addFileBlock(fileBlock, group.indexBytesPerExtent);
    let row = previous + 1;
    if (row >= targets.get(target, ofTarget.endRow)) {
      row = this.#reserve(Math.max(1, Math.min(count, rowsPerRun)));
      targets.set(target, ofTarget.endRow, this.#reservedRows);
    }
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
    chunk[at + column.previous] = previous;
    targets.set(target, ofTarget.lastRow, row);
    targets.set(target, ofTarget.extents, count + 1);
    this.#size++;
  }

  /** Visits the shape of each extent of a target. */
  visitSeries(target: number, visit: SeriesVisitor): void {
    const count = this.countOf(target);
    for (let i = 0, row = count === 0 ? 0 : this.#targets.get(target, ofTarget.lastRow); i < count; i++) {
      const chunk = this.#chunks[Math.floor(row / rowsPerChunk)]!;
      const at = (row % rowsPerChunk) * columns;
      visit(target, chunk[at + column.shape]!);
      row = chunk[at + column.previous]!;
    }
  }

  /** Puts new objects for the extents of a target into a list from an index on, in the order in which they were added. */
  copy(target: number, places: HostPlaces | undefined, extents: FoundExtent[], first: number): void {
    const count = this.countOf(target);
    if (count === 0) return;
    let place: HostInSegment | undefined;
    let placeNumber = -1;
    for (let i = first + count - 1, row = this.#targets.get(target, ofTarget.lastRow); i >= first; i--) {
      const chunk = this.#chunks[Math.floor(row / rowsPerChunk)]!;
      const at = (row % rowsPerChunk) * columns;
      const fileBlockId = chunk[at + column.fileBlockId]!;
      if (chunk[at + column.place] !== placeNumber) {
        placeNumber = chunk[at + column.place]!;
        place = places?.get(placeNumber) ?? this.#placeAt(placeNumber, places);
      }
      extents[i] = {
        fileBlock: this.#fileBlocks[fileBlockId]!,
        fileBlockId,
        offset: chunk[at + column.offset]!,
        length: chunk[at + column.length]! >>> 0,
        place: place!,
        shape: chunk[at + column.shape]!,
        target: chunk[at + column.target]!,
        // An index holds only valid kinds.
        kind: (chunk[at + column.kind]! >>> 0) as Kind,
        hours: chunk[at + column.hours]!,
        deleted: this.#deleted.size === 0 ? undefined : this.#deleted.get(row),
      };
      row = chunk[at + column.previous]!;
    }
  }

  #placeAt(number: number, known: HostPlaces | undefined): HostInSegment {
    const places = this.#places;
    const segment = this.#segments[places.get(number, ofPlace.segment)]!;
    const windowMs = segment.info.startHour * blockMs;
    const fileBlockId = places.get(number, ofPlace.fileBlockId);
    const place = {
      fileBlock: this.#fileBlocks[fileBlockId]!,
      fileBlockId,
      offset: places.get(number, ofPlace.offset),
      length: places.get(number, ofPlace.length) >>> 0,
      segment,
      host: {
        hours: places.get(number, ofPlace.hostHours),
        firstBlockMs: windowMs + places.get(number, ofPlace.firstBlock),
        minMs: windowMs + places.get(number, ofPlace.min),
        maxMs: windowMs + places.get(number, ofPlace.max),
      },
      range: this.#range,
      hours: places.get(number, ofPlace.hours),
    };
    known?.set(number, place);
    return place;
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
  #reserve(rows: number): number {
    const row = this.#reservedRows;
    if (row + rows > rowsPerChunk * this.#chunks.length) {
      this.#hold?.(Int32Array.BYTES_PER_ELEMENT * rowsPerChunk * columns);
      this.#chunks.push(new Int32Array(rowsPerChunk * columns));
    }
    this.#reservedRows += rows;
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
