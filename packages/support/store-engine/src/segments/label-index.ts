/** The label index of a segment lists the shapes that have each label value. Shapes are numbered through all groups, from 0. */
import { ByteReader } from "@mon/store/internal";
import type { LabelIndexRecord, Span } from "./format.ts";

/** A block with consecutive values of one label. */
export interface LabelSpan extends Span {
  readonly firstValue: string;
  readonly values: number;
}

/** The part of the index that is in the directory. */
export class LabelIndex {
  /** For each group, the number of its first shape. One more entry has the number of shapes. */
  readonly firstShapes: Uint32Array;
  readonly memoryBytes: number;
  readonly #spans = new Map<string, LabelSpan[]>();

  constructor({ firstShapes, blocks }: LabelIndexRecord) {
    this.firstShapes = Uint32Array.from(firstShapes);
    let bytes = this.firstShapes.byteLength;
    for (const [name, firstValue, values, at, size] of blocks) {
      const spans = this.#spans.get(name) ?? [];
      this.#spans.set(name, spans);
      spans.push({ firstValue, values, at, size });
      bytes += spanBytes + firstValue.length;
    }
    this.memoryBytes = bytes;
  }

  /** The names of all labels of shapes. */
  get names(): Iterable<string> {
    return this.#spans.keys();
  }

  get spans(): LabelSpan[] {
    return [...this.#spans.values()].flat();
  }

  /** Returns the blocks of a label in order of value. There are none if no shape has the label. */
  spansOf(label: string): readonly LabelSpan[] {
    return this.#spans.get(label) ?? [];
  }

  /** Returns the blocks that may have some values of a label. */
  spansWith(label: string, values: Iterable<string>): LabelSpan[] {
    const spans = this.spansOf(label);
    const found = new Set<LabelSpan>();
    for (const value of values) {
      const index = lastUpTo(value, spans.length, (i) => spans[i]!.firstValue);
      if (index >= 0) found.add(spans[index]!);
    }
    return [...found];
  }
}

/** The approximate memory of a block's entry, and of a decoded value without its text. */
const spanBytes = 150;
const valueBytes = 40;

/** A decoded block. Its postings lists stay bytes. */
export class LabelBlock {
  /** Ascending. */
  readonly values: string[] = [];
  readonly memoryBytes: number;
  readonly #bytes: Uint8Array;
  /** The start and the end of each value's list. */
  readonly #bounds: Uint32Array;

  constructor(content: Buffer) {
    // The copy has no spare capacity, and keeps `ByteReader` monomorphic.
    this.#bytes = new Uint8Array(content);
    const reader = new ByteReader(this.#bytes);
    const bounds: number[] = [];
    let textBytes = 0;
    while (reader.remaining > 0) {
      const start = reader.skip(reader.varint());
      this.values.push(content.toString("utf8", start, reader.position));
      textBytes += reader.position - start;
      bounds.push(reader.skip(reader.varint()), reader.position);
    }
    this.#bounds = Uint32Array.from(bounds);
    this.memoryBytes = content.length + textBytes + valueBytes * this.values.length;
  }

  /** Returns the index of a value, or −1. */
  indexOf(value: string): number {
    const index = lastUpTo(value, this.values.length, (i) => this.values[i]!);
    return this.values[index] === value ? index : -1;
  }

  /** Returns the postings list of a value: the ascending numbers of its shapes, as varint differences. */
  postingsAt(index: number): Uint8Array {
    return this.#bytes.subarray(this.#bounds[2 * index], this.#bounds[2 * index + 1]);
  }
}

/** Returns the index of the last of some ascending strings that is not after `value`, or −1. */
function lastUpTo(value: string, length: number, at: (index: number) => string): number {
  let low = 0;
  for (let high = length; low < high; ) {
    const middle = (low + high) >>> 1;
    if (at(middle) <= value) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
