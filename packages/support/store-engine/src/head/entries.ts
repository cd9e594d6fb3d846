import type { Kind, TimeRange } from "@mon/store";
import type { FragmentColumns } from "@mon/store/internal";
import type { JournalMemory } from "../journal/referenced-samples.ts";
import type { Samples } from "../segments/page.ts";

/** The entries of a generation; see `Generation`. */
export interface GenerationEntries extends JournalMemory {
  readonly timestampsMs: Float64Array;
  readonly places: Uint32Array;
  readonly previous: Int32Array;
  readonly layouts: Uint16Array;
}

/** The values of consecutive series of a list at one timestamp or, with `columns`, from that timestamp on. */
export interface Row {
  readonly timestampMs: number;
  /** The index of the list in `HeadSelection.lists`. */
  readonly list: number;
  readonly first: number;
  readonly end: number;
  readonly view: DataView;
  /** The value at a place is at `base + offsets[place − first]`, or without offsets at `base + 8 × (place − first)`. */
  readonly base: number;
  readonly offsets: Int32Array | undefined;
  readonly columns: RowColumns | undefined;
}

/** The column of a place begins at `values[base + stride × place]`, and has a value for each timestamp. */
interface RowColumns extends FragmentColumns {
  readonly base: number;
  readonly stride: number;
}

/** A series of a host in a generation. Its numbers are those of the reader's `SeriesNumbers`. */
export interface HeadSeries {
  readonly shape: number;
  readonly target: number;
  kind: Kind;
}

/** The series of a host that a query or a flush wants. */
export interface HeadSelection {
  readonly series: readonly HeadSeries[];
  /** Whether a series was reported with more than one kind. Its `kind` is then the smallest. */
  readonly hasMixedKinds: boolean;
  /** Whether a series is at several places. */
  readonly hasRepeats: boolean;
  readonly lists: readonly SelectedList[];
}

/** The wanted places of one of a host's lists in ascending order, and the index of the series at each. */
export interface SelectedList {
  readonly link: number;
  readonly places: readonly number[];
  readonly series: readonly number[];
}

/** The selected series of a host in one generation. */
export interface HostInHead {
  readonly series: readonly HeadSeries[];
  /** Returns the smallest kind of each series in a range, or undefined if it has no samples there. */
  kinds(range: TimeRange): readonly (Kind | undefined)[];
  /** Returns the samples of each series. They may extend beyond the range. */
  samples(range: TimeRange): readonly Samples[];
}

export type SeriesVisitor = (target: number, shape: number) => void;

/** What a search has selected in one part of the head. A number identifies the selection of each host. */
export interface HeadHosts<Host extends HostInHead = HostInHead> {
  /** Returns a new object. */
  at(id: number): Host;
  /** Visits each series of a selection at least once. @returns one of their targets */
  visitSeries(id: number, visit: SeriesVisitor): number;
  /** Drops the selections so far. */
  clear(): void;
}
