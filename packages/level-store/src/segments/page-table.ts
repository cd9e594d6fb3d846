import type { Kind } from "@mon/store";
import { ByteWriter, type ColumnMemory, writeColumn } from "@mon/store/internal";
import { free } from "../memory.ts";
import { checksumBytes } from "./format.ts";
import { memoryOf, type Page, type TimeSet } from "./page.ts";

/** The offsets of a page's integer fields. Its encoded values run from the previous page's `end` to its own. */
const field = { shape: 0, target: 1, kind: 2, times: 3, end: 4 } as const;
const fields = 5;

/**
 * The encoded pages of one window, numbered in the order in which they were added. A flush has millions of them, so they are kept
 * outside the JavaScript heap, and their memory is freed at once.
 */
export class PageTable implements Disposable {
  /** The targets that have pages. */
  readonly targets: Set<number> = new Set();
  #count = 0;
  #numbers = new Int32Array(fields * 1_024);
  readonly #times: TimeSet[] = [];
  readonly #bodies = new ByteWriter();
  #memory: ColumnMemory = memoryOf(this.#bodies.bytes);

  add(
    shape: number,
    target: number,
    kind: Kind,
    times: TimeSet,
    values: Float64Array,
    flags: Uint32Array | undefined,
  ): void {
    const bodies = this.#bodies;
    writeColumn(bodies, values, flags, "fast");
    bodies.reserve(checksumBytes);
    if (this.#memory.bytes !== bodies.bytes) {
      free(this.#memory.bytes.buffer);
      this.#memory = memoryOf(bodies.bytes);
    }
    const at = fields * this.#count++;
    if (at === this.#numbers.length) this.#numbers = new Int32Array(this.#numbers.buffer.transfer(8 * at));
    const numbers = this.#numbers;
    if (at === 0 || numbers[at - fields + field.target] !== target) this.targets.add(target);
    // A series has a page or two in most flushes, and the next series has the same time sets.
    let index = this.#times.length - 1;
    if (index > 0 && this.#times[index - 1] === times) index--;
    else if (index < 0 || this.#times[index] !== times) index = this.#times.push(times) - 1;
    numbers[at + field.shape] = shape;
    numbers[at + field.target] = target;
    numbers[at + field.kind] = kind;
    numbers[at + field.times] = index;
    numbers[at + field.end] = bodies.length;
  }

  /** Calls back for each series with its pages, ascending by the rank of its shape, then by that of its target. */
  forEachSeries(
    shapeRanks: Int32Array,
    targetRanks: Int32Array,
    callback: (shape: number, target: number, pages: readonly Page[]) => void,
  ): void {
    const numbers = this.#numbers;
    const added = new Int32Array(this.#count).map((_, page) => fields * page);
    const order = this.#sorted(this.#sorted(added, field.target, targetRanks), field.shape, shapeRanks);
    for (let next = 0; next < order.length; ) {
      const shape = numbers[order[next]! + field.shape]!;
      const target = numbers[order[next]! + field.target]!;
      const pages = [this.#pageAt(order[next++]!)];
      for (; next < order.length; next++) {
        const at = order[next]!;
        if (numbers[at + field.shape] !== shape || numbers[at + field.target] !== target) break;
        pages.push(this.#pageAt(at));
      }
      callback(shape, target, pages);
    }
    free(order.buffer);
  }

  [Symbol.dispose](): void {
    free(this.#numbers.buffer);
    free(this.#bodies.bytes.buffer);
  }

  #pageAt(at: number): Page {
    const numbers = this.#numbers;
    return {
      times: this.#times[numbers[at + field.times]!]!,
      // The array holds only valid kinds.
      kind: numbers[at + field.kind] as Kind,
      memory: this.#memory,
      start: at === 0 ? 0 : numbers[at - fields + field.end]!,
      end: numbers[at + field.end]!,
    };
  }

  /** Sorts the positions of pages by the rank of one of their fields, and frees the list given. It is a stable counting sort. */
  #sorted(pages: Int32Array, part: number, ranks: Int32Array): Int32Array {
    const numbers = this.#numbers;
    const starts = new Int32Array(ranks.length + 1);
    for (let i = 0; i < pages.length; i++) starts[ranks[numbers[pages[i]! + part]!]! + 1]!++;
    for (let rank = 1; rank < starts.length; rank++) starts[rank]! += starts[rank - 1]!;
    const sorted = new Int32Array(pages.length);
    for (let i = 0; i < pages.length; i++) sorted[starts[ranks[numbers[pages[i]! + part]!]!]!++] = pages[i]!;
    free(pages.buffer);
    return sorted;
  }
}
