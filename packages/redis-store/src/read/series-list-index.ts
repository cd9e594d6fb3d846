import type { Kind } from "@mon/store";
import { listedSeries, type SeriesId } from "../segments/series-id.ts";

/** Finds series in a series list by their ids. It keeps no names, and takes 18 bytes for each series. */
export class SeriesListIndex {
  /** The number of series in the list. */
  readonly length: number;
  /** Three words for each series, in the order of the list: the two halves of its id, and its kind. */
  readonly #words: Uint32Array;
  /** An open-addressing hash table that holds a series' index in the list + 1, or 0 if empty. A third of it stays empty. */
  readonly #table: Uint32Array;

  constructor(list: Uint8Array) {
    const listed = listedSeries(list);
    const words = new Uint32Array(3 * listed.length);
    const table = new Uint32Array(Math.ceil(1.5 * listed.length) + 1);
    for (let place = 0; place < listed.length; place++) {
      const { high, low, kind } = listed[place]!;
      words[3 * place] = high;
      words[3 * place + 1] = low;
      words[3 * place + 2] = kind;
      let at = (low >>> 2) % table.length;
      while (table[at] !== 0) at = (at + 1) % table.length;
      table[at] = place + 1;
    }
    this.length = listed.length;
    this.#words = words;
    this.#table = table;
  }

  get bytes(): number {
    return this.#words.byteLength + this.#table.byteLength;
  }

  /** Visits the series in the order of the list. */
  visit(visitor: (high: number, low: number, place: number, kind: Kind) => void): void {
    const words = this.#words;
    for (let place = 0; place < this.length; place++)
      visitor(words[3 * place]!, words[3 * place + 1]!, place, words[3 * place + 2] as Kind);
  }

  find({ high, low }: SeriesId): { readonly place: number; readonly kind: Kind } | undefined {
    const words = this.#words;
    const table = this.#table;
    for (let at = (low >>> 2) % table.length; table[at] !== 0; at = (at + 1) % table.length) {
      const place = table[at]! - 1;
      // The constructor has stored a kind there.
      if (words[3 * place] === high && words[3 * place + 1] === low)
        return { place, kind: words[3 * place + 2] as Kind };
    }
    return undefined;
  }
}
