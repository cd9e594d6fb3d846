import { Layouts } from "@mon/store/driver";
import { viewOf } from "../database/key.ts";
import { fragmentOf, type JournalMemory } from "./referenced-samples.ts";

/**
 * Where a fragment stands in the memory of a record: whole, or its values alone, when the record has one before it that
 * differs from it in values only (R2 makes all their other bytes the same). Or it refers to its series: see `referenced-samples.ts`.
 */
export interface WrittenFragment {
  /** Where it begins, or its values, eight bytes each. */
  readonly offset: number;
  /** Bytes of the whole fragment. */
  readonly length: number;
  /** Where the whole one begins that has its other bytes: itself, or one before it in the record. Else {@link byReference}. */
  readonly whole: number;
}

/** Stands for {@link WrittenFragment.whole} in a fragment that refers to its series. */
export const byReference = 0xffff_ffff;

/** Numbers in a list of places for each: the index of a buffer, then those of {@link WrittenFragment}. */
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

  /** @param layouts - those that are known */
  constructor(layouts: Layouts = new Layouts()) {
    this.#layouts = layouts;
  }

  /** The bytes of a fragment in a buffer: a view when it is whole, else a new array. O(bytes). */
  read(memory: JournalMemory, buffer: number, { offset, length, whole }: WrittenFragment): Uint8Array {
    if (whole === byReference) return fragmentOf(memory, buffer, offset, length);
    const bytes = memory.buffers[buffer]!;
    const found = bytes.subarray(whole, whole + length);
    return whole === offset ? found : this.#layouts.of(found).runWith(viewOf(bytes), offset);
  }
}
