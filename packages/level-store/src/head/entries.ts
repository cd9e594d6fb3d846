import type { Kind } from "@mon/store";
import type { FragmentColumns } from "@mon/store/internal";
import type { JournalMemory } from "../journal/referenced-samples.ts";

/** The entries of a generation; see `Generation`. */
export interface GenerationEntries extends JournalMemory {
  readonly timestampsMs: Float64Array;
  readonly places: Uint32Array;
  readonly previous: Int32Array;
  readonly layouts: Uint16Array;
}

/** The values of consecutive series of a list at one timestamp or, with `columns`, from that timestamp on. */
export interface Row {
  readonly entry: number;
  readonly timestampMs: number;
  /** The index of the list among those of the host. */
  readonly list: number;
  readonly first: number;
  readonly end: number;
  readonly view: DataView;
  /** The value at a place is at `base + offsets[place]`, or without offsets at `base + 8 × place`. */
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
  /** For each list, the wanted places in ascending order, and the index of the series at each. */
  readonly lists: readonly ({ readonly places: number[]; readonly series: number[] } | undefined)[];
}
