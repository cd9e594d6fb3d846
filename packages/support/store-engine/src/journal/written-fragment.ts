import { Layouts, rowBytesOf } from "@mon/store/internal";
import { viewOf } from "../database/key.ts";
import { fragmentOf, type JournalMemory } from "./referenced-samples.ts";
import { columnsAt } from "./written-columns.ts";

/**
 * The location of a fragment in a record buffer. It is stored in one of three forms: whole; as values only, if an earlier
 * fragment in the record has the same layout (R2 makes their other bytes equal); or as references, see `referenced-samples.ts`.
 */
export interface WrittenFragment {
  /** The offset of the stored form. */
  readonly offset: number;
  /** The size of the canonical fragment. */
  readonly length: number;
  /** The offset of the whole fragment with the other bytes: its own, or an earlier one's. {@link byReference} for references. */
  readonly whole: number;
}

/** Stands for {@link WrittenFragment.whole} in a fragment that refers to its series. */
export const byReference = 0xffff_ffff;

/**
 * Stands for {@link WrittenFragment.whole} in a fragment with columns, which also refers to its series. One of its rows is named by
 * adding the row's index. All real offsets are smaller.
 */
export const withColumns = 0xf000_0000;

/** Whether a fragment is written as references, with or without columns. */
export function isReferenced(whole: number): boolean {
  return whole >= withColumns;
}

/** A list of places has this many numbers for each fragment: its buffer's index, and the fields of {@link WrittenFragment}. */
export const placeNumbers = 4;

export function putPlace(
  places: Uint32Array,
  index: number,
  buffer: number,
  { offset, length, whole }: WrittenFragment,
): void {
  const at = placeNumbers * index;
  places[at] = buffer;
  places[at + 1] = offset;
  places[at + 2] = length;
  places[at + 3] = whole;
}

export function fragmentAt(places: Uint32Array, index: number): WrittenFragment {
  const at = placeNumbers * index;
  return { offset: places[at + 1]!, length: places[at + 2]!, whole: places[at + 3]! };
}

/** Reads fragments from where they were written. */
export class FragmentReader {
  readonly #layouts: Layouts;

  /** @param layouts - a cache of layouts */
  constructor(layouts: Layouts = new Layouts()) {
    this.#layouts = layouts;
  }

  /** The bytes of a fragment in a buffer: a view when it is whole, else a new array. O(bytes). */
  read(memory: JournalMemory, buffer: number, { offset, length, whole }: WrittenFragment): Uint8Array {
    if (whole === byReference) return fragmentOf(memory, buffer, offset, length);
    const bytes = memory.buffers[buffer]!;
    if (isReferenced(whole))
      return rowBytesOf(
        fragmentOf(memory, buffer, offset, length),
        columnsAt(viewOf(bytes), offset),
        whole - withColumns,
      );
    const found = bytes.subarray(whole, whole + length);
    return whole === offset ? found : this.#layouts.of(found).runWith(viewOf(bytes), offset);
  }
}
