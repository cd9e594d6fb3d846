import { WordBuffer } from "../bytes/word-buffer.ts";
import { type SamplePlaces, samplePlacesOf } from "./sample-places.ts";
import { tag } from "./tag.ts";
import { fieldEnd, isZero, varintEnd } from "./wire-walk.ts";

/** Layouts created so far. */
let layouts = 0;
const blockWords = 256;

/**
 * All bytes of a fragment except its values. Fragments with one layout have the same series, kinds and flags in the same
 * order, and leave out the same values (+0). Programs send the same series list again and again, so most fragments are
 * recognised by comparing words.
 */
export class Layout {
  /** Identifies the layout within the process, for code that compares layouts without keeping them. */
  readonly serial: number = ++layouts;
  /** Length of the fragments, in bytes. */
  readonly length: number;
  /** Offsets of the values, eight bytes each, ascending. A sample whose value is left out has none. */
  readonly valueOffsets: readonly number[];
  /** The bytes with all values 0; read only. */
  readonly blank: Uint8Array;
  /** The memory of `blank` as words. */
  readonly #template: Int32Array;
  /** For each word: ones where bytes are compared, zeros where they belong to a value. */
  readonly #mask: Int32Array;
  /** Computed on first use. */
  #places: SamplePlaces | undefined;

  /**
   * @param bytes - of a fragment, canonical unless `valueOffsets` are given; not kept
   * @param valueOffsets - offsets of the values, ascending
   */
  constructor(bytes: Uint8Array, valueOffsets: readonly number[] = canonicalValueOffsets(bytes)) {
    this.length = bytes.length;
    this.valueOffsets = valueOffsets;
    const words = Math.ceil(bytes.length / 4);
    this.#template = new Int32Array(words);
    this.#mask = new Int32Array(words);
    this.blank = new Uint8Array(this.#template.buffer, 0, bytes.length);
    const mask = new Uint8Array(this.#mask.buffer, 0, bytes.length);
    this.blank.set(bytes);
    mask.fill(0xff);
    for (const offset of valueOffsets) {
      this.blank.fill(0, offset, offset + 8);
      mask.fill(0, offset, offset + 8);
    }
  }

  /** The value index and the flags of each sample. */
  get places(): SamplePlaces {
    this.#places ??= samplePlacesOf(this.blank);
    return this.#places;
  }

  /** Whether the buffer holds a fragment that differs from this layout in values only. O(bytes / 4), no allocation. */
  covers({ length, words }: WordBuffer): boolean {
    if (length !== this.length) return false;
    const template = this.#template;
    const mask = this.#mask;
    // Testing the difference once per block is cheaper than once per word. Layouts that differ in a host's label already differ
    // in the first block.
    for (let start = 0; start < template.length; start += blockWords) {
      const end = Math.min(start + blockWords, template.length);
      let difference = 0;
      for (let i = start; i < end; i++) difference |= (words[i]! & mask[i]!) ^ template[i]!;
      if (difference !== 0) return false;
    }
    return true;
  }

  /**
   * Whether bytes are a canonical fragment with this layout. O(bytes / 4), no allocation.
   */
  fits(bytes: Uint8Array): boolean {
    if (bytes.length !== this.length) return false;
    wordBuffer.put(bytes);
    if (!this.covers(wordBuffer)) return false;
    for (const offset of this.valueOffsets)
      if (bytes[offset + 7] === 0 && isZero(bytes, offset)) return false;
    return true;
  }

  /**
   * Copies the values out of a fragment with this layout, eight bytes each. O(values), no allocation.
   *
   * @returns where they end in `target`
   */
  takeValues(run: Uint8Array, target: DataView, start: number): number {
    const source = memoryOf(run);
    const runStart = run.byteOffset;
    const offsets = this.valueOffsets;
    let position = start;
    for (let i = 0; i < offsets.length; i++, position += 8) {
      const from = runStart + offsets[i]!;
      // Copying two words preserves a NaN's payload, which copying a number may not.
      target.setInt32(position, source.getInt32(from, true), true);
      target.setInt32(position + 4, source.getInt32(from + 4, true), true);
    }
    return position;
  }

  /** Returns the bits of a fragment's values as two integers each, the lower half first. @param words - is reused if it is long enough */
  takeWords(run: Uint8Array, words?: number[]): number[] {
    const source = memoryOf(run);
    const runStart = run.byteOffset;
    const offsets = this.valueOffsets;
    const length = 2 * offsets.length;
    const target = words !== undefined && words.length >= length ? words : new Array<number>(length);
    for (let i = 0; i < offsets.length; i++) {
      target[2 * i] = source.getInt32(runStart + offsets[i]!, true);
      target[2 * i + 1] = source.getInt32(runStart + offsets[i]! + 4, true);
    }
    return target;
  }

  /** Rebuilds a fragment from the result of {@link takeWords}. O(bytes). */
  runWithWords(words: readonly number[]): Uint8Array {
    const { buffer, byteOffset, length } = Buffer.from(this.blank);
    const target = memoryOf({ buffer });
    const offsets = this.valueOffsets;
    for (let i = 0; i < offsets.length; i++) {
      target.setInt32(byteOffset + offsets[i]!, words[2 * i]!, true);
      target.setInt32(byteOffset + offsets[i]! + 4, words[2 * i + 1]!, true);
    }
    return new Uint8Array(buffer, byteOffset, length);
  }

  /** Rebuilds a fragment from the values that {@link takeValues} has copied to `start`. O(bytes). */
  runWith(values: DataView, start: number): Uint8Array {
    const run = this.blank.slice();
    const target = new DataView(run.buffer);
    const offsets = this.valueOffsets;
    for (let i = 0, from = start; i < offsets.length; i++, from += 8) {
      const to = offsets[i]!;
      target.setInt32(to, values.getInt32(from, true), true);
      target.setInt32(to + 4, values.getInt32(from + 4, true), true);
    }
    return run;
  }
}

/** A scratch buffer that all calls share. */
const wordBuffer = new WordBuffer();

let lastMemory: ArrayBufferLike = new ArrayBuffer(0);
let lastView: DataView = new DataView(lastMemory);

/** Returns a view of the whole underlying buffer. The last view is cached, because most fragments share a message's buffer. */
function memoryOf({ buffer }: Pick<Uint8Array, "buffer">): DataView {
  if (buffer !== lastMemory) {
    lastMemory = buffer;
    lastView = new DataView(buffer);
  }
  return lastView;
}

/** Returns the offsets of the values in a canonical fragment. */
function canonicalValueOffsets(bytes: Uint8Array): number[] {
  const offsets: number[] = [];
  for (let i = 0; i < bytes.length; ) {
    const end = fieldEnd(bytes, i);
    const nameEnd = fieldEnd(bytes, varintEnd(bytes, i + 1));
    if (nameEnd < end && bytes[nameEnd] === tag.value) offsets.push(nameEnd + 1);
    i = end;
  }
  return offsets;
}

/** Hashes encoded samples without their values. They may be malformed, and their fields may be in any order. */
export function layoutHash(bytes: Uint8Array): number {
  let hash = bytes.length;
  for (let start = 0, end = 0; start < bytes.length; start = end) {
    end = Math.min(fieldEnd(bytes, start), bytes.length);
    for (let at = varintEnd(bytes, start + 1), next = at; at < end; at = next) {
      const isText = bytes[at] === tag.name || bytes[at] === tag.labels;
      next = bytes[at] === tag.value ? at + 9 : isText ? fieldEnd(bytes, at) : varintEnd(bytes, at + 1);
      if (bytes[at] === tag.value) continue;
      for (let i = at; i < next && i < end; i++) hash = (Math.imul(hash, 31) + bytes[i]!) | 0;
    }
    hash ^= end;
  }
  return hash;
}

/** The cache is cleared above this many bytes. A layout takes twice the bytes of its fragment, and a fixed amount. */
const bytesMax = 4 * 1024 * 1024;
const fixedBytes = 900;

/** Finds the layouts of fragments that come without one, so that equal ones share an object. */
export class Layouts {
  readonly #byHash = new Map<number, Layout>();
  #last: Layout | undefined;
  #bytes = 0;

  /** The layout of canonical bytes: one that is known, or a new one. */
  of(bytes: Uint8Array): Layout {
    if (this.#last?.fits(bytes)) return this.#last;
    const hash = layoutHash(bytes);
    this.#last = this.#byHash.get(hash);
    if (this.#last?.fits(bytes)) return this.#last;
    if (this.#bytes > bytesMax) {
      this.#byHash.clear();
      this.#bytes = 0;
    }
    this.#last = new Layout(bytes);
    this.#byHash.set(hash, this.#last);
    this.#bytes += fixedBytes + 2 * bytes.length;
    return this.#last;
  }
}
