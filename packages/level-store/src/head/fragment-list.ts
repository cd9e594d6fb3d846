import { firstFrom } from "../chunks/block-walk.ts";
import { bufferAt, type JournalMemory, runsOf } from "../journal/referenced-samples.ts";
import { byReference, FragmentReader, fragmentAt, placeNumbers } from "../journal/written-fragment.ts";

/** Fragments of one host by instant, and where their bytes stand in memory that threads share. */
export interface FragmentPlaces extends JournalMemory {
  readonly timestampsMs: Float64Array;
  /** By fragment {@link placeNumbers}. */
  readonly places: Uint32Array;
}

/** The places of no fragments: most blocks of a long read have none in memory. */
export const nowhere: FragmentPlaces = {
  timestampsMs: new Float64Array(0),
  buffers: [],
  starts: [],
  places: new Uint32Array(0),
};

/** Fragments of one host in memory, by instant. */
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

  /** The bytes of one: perhaps a view. */
  bytesAt(index: number): Uint8Array {
    return this.#reader.read(this, this.places[placeNumbers * index]!, fragmentAt(this.places, index));
  }

  /** Bytes that differ from those of one in values at most: perhaps a view. */
  bytesLike(index: number): Uint8Array {
    const { whole, length } = fragmentAt(this.places, index);
    if (whole === byReference) return this.bytesAt(index);
    return this.buffers[this.places[placeNumbers * index]!]!.subarray(whole, whole + length);
  }

  lengthAt(index: number): number {
    return fragmentAt(this.places, index).length;
  }

  /** Those of a range, both ends included. It shares memory with this one. */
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

  /** What to send to another thread: no more than what is needed. */
  toPlaces(): FragmentPlaces {
    if (this.length === 0) return nowhere;
    const needed = new Set<number>();
    for (let i = 0; i < this.length; i++) {
      const buffer = this.places[placeNumbers * i]!;
      const { offset, whole } = fragmentAt(this.places, i);
      needed.add(buffer);
      if (whole !== byReference) continue;
      for (const { position } of runsOf(this, buffer, offset)) needed.add(bufferAt(this, position));
    }
    const kept = [...needed].sort((a, b) => a - b);
    const places = this.places.slice();
    for (let i = 0; i < places.length; i += placeNumbers) places[i] = firstFrom(kept, places[i]!);
    return {
      timestampsMs: this.timestampsMs.slice(),
      buffers: kept.map((buffer) => this.buffers[buffer]!),
      starts: kept.map((buffer) => this.starts[buffer]!),
      places,
    };
  }
}
