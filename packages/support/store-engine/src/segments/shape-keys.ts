import { type SeriesPart, StoredPart } from "./series-parts.ts";
import type { ShapeList } from "./shape-list.ts";
import type { ShapeNumbers } from "./shape-numbers.ts";

/** The keys of numbered shapes, and their order. A key is built only when it is requested, from texts that the shapes share. */
export class ShapeKeys {
  /** By number, the position of each shape in the order of keys. */
  readonly ranks: Int32Array;
  readonly #shapes: ShapeList;
  /** By the number of a label, its part of a key. */
  readonly #texts: string[];

  constructor(shapes: ShapeNumbers) {
    this.#shapes = shapes.list();
    const { numbers, starts, length } = this.#shapes;
    const names = new Set(starts.subarray(0, length).map((start) => numbers[start]!));
    const texts = shapes.labels.map(({ name, value }, number) =>
      names.has(number) ? JSON.stringify(value) : JSON.stringify([name, value]).slice(1, -1),
    );
    this.#texts = texts;
    // No label's text is a prefix of another's, so two keys compare as their first different labels do.
    const ofLabels = ranksOf(texts.length, (a, b) => (texts[a]! < texts[b]! ? -1 : 1));
    this.ranks = ranksOf(length, (a, b) => {
      let i = starts[a]!;
      let j = starts[b]!;
      for (; i < starts[a + 1]! && j < starts[b + 1]!; i++, j++)
        if (numbers[i] !== numbers[j]) return ofLabels[numbers[i]!]! - ofLabels[numbers[j]!]!;
      // A comma sorts before a closing bracket, so the longer key comes first.
      return starts[b + 1]! - j - (starts[a + 1]! - i);
    });
  }

  partOf(shape: number): SeriesPart {
    const { numbers, starts } = this.#shapes;
    const texts = new Array<string>(starts[shape + 1]! - starts[shape]!);
    for (let i = 0; i < texts.length; i++) texts[i] = this.#texts[numbers[starts[shape]! + i]!]!;
    return new StoredPart(`[${texts.join()}]`, this.#shapes.nameAt(shape));
  }
}

/** Returns the position of each number below `count` in an order. */
function ranksOf(count: number, compare: (a: number, b: number) => number): Int32Array {
  const order = Array.from({ length: count }, (_, number) => number).sort(compare);
  const ranks = new Int32Array(count);
  for (let rank = 0; rank < count; rank++) ranks[order[rank]!] = rank;
  return ranks;
}
