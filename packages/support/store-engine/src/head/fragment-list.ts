import { firstFrom } from "../chunks/block-walk.ts";
import type { JournalMemory } from "../journal/referenced-samples.ts";
import { FragmentReader, fragmentAt, placeNumbers } from "../journal/written-fragment.ts";

/** The fragments of one host in time order, as locations in the journal's shared buffers. */
export interface FragmentPlaces extends JournalMemory {
  readonly timestampsMs: Float64Array;
  /** The location of each fragment, as {@link placeNumbers} consecutive numbers. */
  readonly places: Uint32Array;
}

/** An empty list, which is shared because most blocks of a long read have no fragments in memory. */
export const nowhere: FragmentPlaces = {
  timestampsMs: new Float64Array(0),
  buffers: [],
  starts: [],
  places: new Uint32Array(0),
};

/** Fragments of one host in memory, by timestamp. */
export class FragmentList implements FragmentPlaces {
  readonly timestampsMs: Float64Array;
  readonly buffers: readonly Uint8Array<SharedArrayBuffer>[];
  readonly starts: readonly number[];
  readonly places: Uint32Array;
  readonly #reader = new FragmentReader();

  constructor({ timestampsMs, buffers, starts, places }: FragmentPlaces) {
    this.timestampsMs = timestampsMs;
    this.buffers = buffers;
    this.starts = starts;
    this.places = places;
  }

  get length(): number {
    return this.timestampsMs.length;
  }

  /** Returns the bytes of a fragment, which may be a view of a journal buffer. */
  bytesAt(index: number): Uint8Array {
    return this.#reader.read(this, this.places[placeNumbers * index]!, fragmentAt(this.places, index));
  }

  lengthAt(index: number): number {
    return fragmentAt(this.places, index).length;
  }

  /** Returns the fragments in a range, both ends included, as a view of this list. */
  within(startMs: number, endMs: number): FragmentList {
    const first = firstFrom(this.timestampsMs, startMs);
    const end = firstFrom(this.timestampsMs, endMs + 1);
    return new FragmentList({
      timestampsMs: this.timestampsMs.subarray(first, end),
      buffers: this.buffers,
      starts: this.starts,
      places: this.places.subarray(placeNumbers * first, placeNumbers * end),
    });
  }
}
