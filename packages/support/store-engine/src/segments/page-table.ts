import type { Kind } from "@mon/store";
import { ByteWriter, type ColumnMemory, writeColumn } from "@mon/store/internal";
import { free } from "../memory.ts";
import { checksumBytes } from "./format.ts";
import { memoryOf, type Page, TimeSet } from "./page.ts";

/** The offsets of a page's integer fields. Its encoded values run from the previous page's `end` to its own. */
const field = { shape: 0, target: 1, kind: 2, times: 3, end: 4 } as const;
const fields = 5;
/** The offsets of a time set's fields, which are laid out in the same way. `writtenAs` is −1 until the writer has numbered the set. */
const timesField = { blockStartMs: 0, count: 1, end: 2, writtenAs: 3 } as const;
const timesFields = 4;

let offsetsMs = new Float64Array(0);

/**
 * The encoded pages of one window, numbered in the order in which they were added. A flush has millions of them, so they are kept
 * outside the JavaScript heap, and their memory is freed at once.
 */
export class PageTable implements Disposable {
  /** The targets that have pages, some of them more than once. */
  readonly targets: number[] = [];
  #count = 0;
  #numbers = new Int32Array(fields * 1_024);
  /** The fields of the time sets, and their encoded timestamps. */
  readonly #times: number[] = [];
  readonly #encodedTimes = new ByteWriter();
  readonly #bodies = new ByteWriter();
  #memory: ColumnMemory = memoryOf(this.#bodies.bytes);

  /** Adds the timestamps in [`from`, `to`) as a time set. @returns what {@link add} takes for it */
  addTimes(blockStartMs: number, timestampsMs: Float64Array, from: number, to: number): number {
    if (offsetsMs.length < to - from) offsetsMs = new Float64Array(2 * (to - from));
    for (let i = from; i < to; i++) offsetsMs[i - from] = timestampsMs[i]! - blockStartMs;
    writeColumn(this.#encodedTimes, offsetsMs.subarray(0, to - from), undefined, "fast");
    return this.#times.push(blockStartMs, to - from, this.#encodedTimes.length, -1) - timesFields;
  }

  add(
    shape: number,
    target: number,
    kind: Kind,
    times: number,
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
    if (at === 0 || numbers[at - fields + field.target] !== target) this.targets.push(target);
    numbers[at + field.shape] = shape;
    numbers[at + field.target] = target;
    numbers[at + field.kind] = kind;
    numbers[at + field.times] = times;
    numbers[at + field.end] = bodies.length;
  }

  /** Calls back for each series with its pages, ascending by the rank of its shape, then by that of its target. */
  forEachSeries(
    shapeRanks: Int32Array,
    targetRanks: Int32Array,
    callback: (shape: number, target: number, pages: readonly Page[]) => void,
  ): void {
    const numbers = this.#numbers;
    this.#encodedTimes.reserve(checksumBytes);
    const timesMemory = memoryOf(this.#encodedTimes.bytes);
    const added = new Int32Array(this.#count).map((_, page) => fields * page);
    const order = this.#sorted(this.#sorted(added, field.target, targetRanks), field.shape, shapeRanks);
    for (let next = 0; next < order.length; ) {
      const shape = numbers[order[next]! + field.shape]!;
      const target = numbers[order[next]! + field.target]!;
      const first = next;
      const pages = [this.#pageAt(order[next++]!, timesMemory)];
      for (; next < order.length; next++) {
        const at = order[next]!;
        if (numbers[at + field.shape] !== shape || numbers[at + field.target] !== target) break;
        pages.push(this.#pageAt(at, timesMemory));
      }
      callback(shape, target, pages);
      for (let i = 0; i < pages.length; i++)
        this.#times[numbers[order[first + i]! + field.times]! + timesField.writtenAs] =
          pages[i]!.times.writtenAs ?? -1;
    }
    free(order.buffer);
  }

  [Symbol.dispose](): void {
    free(this.#numbers.buffer);
    free(this.#bodies.bytes.buffer);
  }

  #pageAt(at: number, timesMemory: ColumnMemory): Page {
    const numbers = this.#numbers;
    return {
      times: this.#timesAt(numbers[at + field.times]!, timesMemory),
      // The array holds only valid kinds.
      kind: numbers[at + field.kind] as Kind,
      memory: this.#memory,
      start: at === 0 ? 0 : numbers[at - fields + field.end]!,
      end: numbers[at + field.end]!,
    };
  }

  #timesAt(at: number, memory: ColumnMemory): TimeSet {
    const all = this.#times;
    // The array holds doubles, which would slow down every use of these integers.
    const start = at === 0 ? 0 : all[at - timesFields + timesField.end]! | 0;
    const encoded = { memory, start, end: all[at + timesField.end]! | 0 };
    const times = new TimeSet(all[at + timesField.blockStartMs]!, all[at + timesField.count]! | 0, encoded);
    if (all[at + timesField.writtenAs]! >= 0) times.writtenAs = all[at + timesField.writtenAs]! | 0;
    return times;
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
