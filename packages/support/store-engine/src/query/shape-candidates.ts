import type { Condition } from "@mon/store/internal";
import type { LabelBlock, LabelIndex } from "../segments/label-index.ts";
import type { SegmentFile } from "../segments/segment-file.ts";
import type { Pace } from "./pace.ts";
import type { PartFilter } from "./part-filter.ts";

/** Testing a shape costs about as much as decoding this many bytes of postings, if its group is cached. */
const bytesPerShape = 16;
/** The work of decoding a byte of postings, and of testing a value. */
const work = { byte: 1 / 4, value: 2 } as const;

/**
 * The shapes of a segment that may match a selector, by its label index. They include all that do match. The search tests each of them
 * again, so a condition is left out if its blocks are damaged, or if using them would cost more than it saves.
 */
export class ShapeCandidates {
  readonly #file: SegmentFile;
  readonly #index: LabelIndex;
  readonly #pace: Pace;
  /** One bit for each shape. */
  readonly #words: Int32Array;
  /** An upper bound on the number of candidates. */
  #count = 0;

  /** Starts with all shapes of some groups. */
  constructor(file: SegmentFile, index: LabelIndex, groups: readonly number[], pace: Pace) {
    this.#file = file;
    this.#index = index;
    this.#pace = pace;
    const { firstShapes } = index;
    this.#words = new Int32Array((firstShapes.at(-1)! >>> 5) + 1);
    for (const group of groups) {
      const [first, end] = [firstShapes[group]!, firstShapes[group + 1]!];
      for (let word = first >>> 5; 32 * word < end; word++) this.#words[word]! |= maskOf(word, first, end);
      this.#count += end - first;
    }
  }

  has(group: number, shape: number): boolean {
    const number = this.#index.firstShapes[group]! + shape;
    return (this.#words[number >>> 5]! & (1 << number)) !== 0;
  }

  hasAnyIn(group: number): boolean {
    const [first, end] = [this.#index.firstShapes[group]!, this.#index.firstShapes[group + 1]!];
    for (let word = first >>> 5; 32 * word < end; word++)
      if ((this.#words[word]! & maskOf(word, first, end)) !== 0) return true;
    return false;
  }

  /** Removes the shapes that fail the conditions on their labels. Conditions that list their values are applied first. */
  async narrow(filter: PartFilter): Promise<void> {
    const rank = ({ literals, isNegated }: Condition): number =>
      literals === undefined ? 2 : Number(isNegated);
    for (const condition of filter.onShape.toSorted((a, b) => rank(a) - rank(b))) {
      if (this.#count === 0) return;
      const { label, literals, isNegated } = condition;
      const test = (value: string): boolean => filter.meets(condition, value);
      // A shape without the label is in none of its lists. If such a shape matches, the lists of the other values are subtracted.
      const matchesAbsent = test("");
      const lists =
        literals !== undefined && isNegated === matchesAbsent
          ? await this.#listsOf(label, literals)
          : await this.#listsWhere(label, (value) => test(value) !== matchesAbsent);
      if (lists === undefined) continue;
      const bytes = lists.reduce((sum, { length }) => sum + length, 0);
      if (bytes <= bytesPerShape * this.#count) await this.#keep(lists, !matchesAbsent);
    }
  }

  /** Keeps the shapes that have a label with another value than these. */
  async keepOtherValues(label: string, values: readonly string[]): Promise<void> {
    const known = new Set(values);
    const lists = await this.#listsWhere(label, (value) => !known.has(value));
    if (lists !== undefined) await this.#keep(lists, true);
  }

  /** Keeps the shapes that have a label with another name than these. */
  async keepOtherLabels(known: ReadonlySet<string>): Promise<void> {
    const lists: Uint8Array[][] = [];
    for (const label of this.#index.names) {
      const own = known.has(label) ? [] : await this.#listsWhere(label, () => true);
      if (own === undefined) return;
      lists.push(own);
    }
    await this.#keep(lists.flat(), true);
  }

  /** Removes the shapes that have one of some values. */
  async removeValues(label: string, values: readonly string[]): Promise<void> {
    const lists = await this.#listsOf(label, new Set(values));
    if (lists !== undefined && lists.length > 0) await this.#keep(lists, false);
  }

  async #listsOf(label: string, values: ReadonlySet<string>): Promise<Uint8Array[] | undefined> {
    const lists: Uint8Array[] = [];
    for (const span of this.#index.spansWith(label, values)) {
      const block = await this.#file.labelBlock(span);
      if (block === undefined) return undefined;
      for (const index of indexesIn(block, values)) lists.push(block.postingsAt(index));
      if (this.#pace.isSpent(work.value * Math.min(values.size, span.values))) await this.#pace.breathe();
    }
    return lists;
  }

  async #listsWhere(label: string, wants: (value: string) => boolean): Promise<Uint8Array[] | undefined> {
    const spans = this.#index.spansOf(label);
    if (spans.reduce((sum, { values }) => sum + values, 0) > this.#count) return undefined;
    const lists: Uint8Array[] = [];
    for (const span of spans) {
      const block = await this.#file.labelBlock(span);
      if (block === undefined) return undefined;
      for (let index = 0; index < block.values.length; index++) {
        if (wants(block.values[index]!)) lists.push(block.postingsAt(index));
        if (this.#pace.isSpent(work.value)) await this.#pace.breathe();
      }
    }
    return lists;
  }

  /** Keeps the candidates that are in any of some lists or, if `isWithin` is false, those that are in none. */
  async #keep(lists: readonly Uint8Array[], isWithin: boolean): Promise<void> {
    const words = this.#words;
    const listed = new Int32Array(words.length);
    for (const list of lists) {
      addPostings(listed, list);
      if (this.#pace.isSpent(work.byte * list.length)) await this.#pace.breathe();
    }
    this.#count = intersect(words, listed, isWithin ? 0 : -1);
  }
}

function indexesIn(block: LabelBlock, values: ReadonlySet<string>): number[] {
  if (values.size < block.values.length)
    return Array.from(values, (value) => block.indexOf(value)).filter((index) => index >= 0);
  return [...block.values.keys()].filter((index) => values.has(block.values[index]!));
}

/** Returns the bits of a word that stand for numbers in [`first`, `end`). */
function maskOf(word: number, first: number, end: number): number {
  return (first > 32 * word ? -1 << first : -1) & (end < 32 * word + 32 ? ~(-1 << end) : -1);
}

function addPostings(words: Int32Array, list: Uint8Array): void {
  for (let at = 0, shape = 0, shift = 0; at < list.length; at++) {
    const byte = list[at]!;
    shape += (byte & 0x7f) << shift;
    shift = byte < 0x80 ? 0 : shift + 7;
    if (shift === 0) words[shape >>> 5]! |= 1 << shape;
  }
}

/** Keeps the bits that are also in `other`, after those in `inverted` are flipped there. @returns the number of bits that are left */
function intersect(words: Int32Array, other: Int32Array, inverted: number): number {
  let count = 0;
  for (let i = 0; i < words.length; i++) {
    words[i]! &= other[i]! ^ inverted;
    for (let left = words[i]!; left !== 0; left &= left - 1) count++;
  }
  return count;
}
