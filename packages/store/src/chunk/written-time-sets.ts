import { ByteReader, chunkInvalid } from "./byte-reader.ts";
import { columnSamplesMax } from "./column-format.ts";
import { readValuesInto } from "./read-column.ts";
import type { Instants } from "./time-sets.ts";

/** A set that has not been read yet. */
interface WrittenSet {
  readonly length: number;
  readonly isRuns: boolean;
  readonly bytes: Uint8Array;
}

/** The stored timestamp sets of a chunk. Each is decoded on first use. */
export class WrittenTimeSets {
  readonly #written: readonly WrittenSet[];
  /** The index of the longest set, of which others may be stored as subsets. */
  readonly #longest: number;
  readonly #sets: (Instants | undefined)[] = [];
  readonly #startMs: number;
  readonly #endMs: number;

  private constructor(written: readonly WrittenSet[], longest: number, startMs: number, endMs: number) {
    this.#written = written;
    this.#longest = longest;
    this.#startMs = startMs;
    this.#endMs = endMs;
  }

  /** Parses what `writeTimeSets` wrote, without decoding the timestamps. */
  static read(reader: ByteReader, startMs: number, endMs: number): WrittenTimeSets {
    const count = reader.count(2);
    const longest = reader.varint();
    if (longest >= count)
      throw chunkInvalid(`the header refers to timestamp set ${longest}, but has only ${count}`);
    const written: WrittenSet[] = [];
    for (let i = 0; i < count; i++) {
      const length = reader.varint();
      if (length === 0 || length > columnSamplesMax) {
        throw chunkInvalid(`expected 1 to ${columnSamplesMax} timestamps, got ${length}`);
      }
      const size = reader.varint();
      written.push({ length, isRuns: size % 2 === 1, bytes: reader.take(Math.floor(size / 2)) });
    }
    return new WrittenTimeSets(written, longest, startMs, endMs);
  }

  get count(): number {
    return this.#written.length;
  }

  /** How many timestamps a set has. */
  lengthOf(index: number): number {
    return this.#written[index]!.length;
  }

  /** @throws {StoreError} STORE_CHUNK_INVALID */
  get(index: number): Instants {
    let set = this.#sets[index];
    if (set === undefined) {
      set = this.#read(index);
      this.#sets[index] = set;
    }
    return set;
  }

  #read(index: number): Instants {
    const { length, isRuns, bytes } = this.#written[index]!;
    if (isRuns) {
      if (index === this.#longest) throw chunkInvalid("a timestamp set refers to itself");
      return readRuns(bytes, this.get(this.#longest), length);
    }
    const set = new Float64Array(length);
    readValuesInto(new ByteReader(bytes), length, 0, set);
    let last = this.#startMs - 1;
    for (let i = 0; i < length; i++) {
      const instant = set[i]! + this.#startMs;
      if (!(instant > last && instant <= this.#endMs && Number.isInteger(instant))) {
        throw chunkInvalid(`expected a timestamp after ${last} and up to ${this.#endMs}, got ${instant}`);
      }
      set[i] = instant;
      last = instant;
    }
    return set;
  }
}

function readRuns(bytes: Uint8Array, base: Instants, length: number): Instants {
  const reader = new ByteReader(bytes);
  const set = new Float64Array(length);
  let i = 0;
  for (let j = 0; j < length; ) {
    i += reader.varint();
    const run = reader.varint();
    if (run === 0 || run > length - j || i + run > base.length) {
      throw chunkInvalid(`expected a run of at most ${length - j} timestamps, got ${run}`);
    }
    set.set(base.subarray(i, i + run), j);
    i += run;
    j += run;
  }
  reader.assertEnd();
  return set;
}
