import type { TimeRange } from "@mon/store";
import type { Group, SegmentHost, TargetDirectory } from "../segments/segment-index.ts";
import type { Segment } from "../segments/segment-list.ts";

/** A host in a segment, as one query sees it. */
export interface HostInSegment {
  readonly segment: Segment;
  readonly directory: TargetDirectory;
  readonly host: SegmentHost;
  /** The range that was searched. */
  readonly range: TimeRange;
  /** One bit for each hour that is visible and may have samples of the range. */
  readonly hours: number;
}

/** Where a segment has pages of a series. */
export interface FoundExtent {
  readonly place: HostInSegment;
  readonly group: Group;
  readonly index: number;
  readonly shape: number;
  readonly target: number;
  /** The ranges in which tombstones hide some of its samples; undefined when there are none. */
  readonly deleted: readonly TimeRange[] | undefined;
}

/** The extents of one host, as a linked list of rows in {@link FoundExtents}. */
export interface ExtentChain {
  extentCount: number;
  lastExtent: number;
}

/** The columns of a row. `previous` is the row of the host's preceding extent. */
const column = { place: 0, target: 1, group: 2, shape: 3, index: 4, previous: 5 } as const;
const columns = 6;
const rowsPerChunk = 512;

/**
 * The extents that a search has found, as rows of numbers. They live as long as the query, so objects would be copied to the old
 * generation, and a large query would take more time for each series than a small one.
 */
export class FoundExtents {
  readonly #chunks: Int32Array[] = [];
  readonly #places: HostInSegment[] = [];
  readonly #groups: Group[] = [];
  readonly #deleted = new Map<number, readonly TimeRange[]>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns the number by which extents refer to a place. */
  addPlace(place: HostInSegment): number {
    return this.#places.push(place) - 1;
  }

  place(number: number): HostInSegment {
    return this.#places[number]!;
  }

  /** Appends an extent to those of a host. */
  add(chain: ExtentChain, extent: Omit<FoundExtent, "place"> & { readonly place: number }): void {
    const row = this.#size++;
    const at = (row % rowsPerChunk) * columns;
    if (at === 0) this.#chunks.push(new Int32Array(rowsPerChunk * columns));
    if (this.#groups.at(-1) !== extent.group) this.#groups.push(extent.group);
    if (extent.deleted !== undefined) this.#deleted.set(row, extent.deleted);
    const chunk = this.#chunks.at(-1)!;
    chunk[at + column.place] = extent.place;
    chunk[at + column.target] = extent.target;
    chunk[at + column.group] = this.#groups.length - 1;
    chunk[at + column.shape] = extent.shape;
    chunk[at + column.index] = extent.index;
    chunk[at + column.previous] = chain.lastExtent;
    chain.lastExtent = row;
    chain.extentCount++;
  }

  /** Returns new objects for the extents of a host, in the order in which they were added. */
  of({ extentCount, lastExtent }: ExtentChain): FoundExtent[] {
    const extents = new Array<FoundExtent>(extentCount);
    for (let i = extentCount - 1, row = lastExtent; i >= 0; i--) {
      const chunk = this.#chunks[Math.floor(row / rowsPerChunk)]!;
      const at = (row % rowsPerChunk) * columns;
      extents[i] = {
        place: this.#places[chunk[at + column.place]!]!,
        group: this.#groups[chunk[at + column.group]!]!,
        index: chunk[at + column.index]!,
        shape: chunk[at + column.shape]!,
        target: chunk[at + column.target]!,
        deleted: this.#deleted.size === 0 ? undefined : this.#deleted.get(row),
      };
      row = chunk[at + column.previous]!;
    }
    return extents;
  }
}
