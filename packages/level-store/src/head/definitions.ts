import { firstFrom } from "../chunks/block-walk.ts";
import type { SampleRun } from "../journal/referenced-samples.ts";

/** Finds the series that a run refers to among the lists of one host, by the position of their definitions in the journal's file. */
export class Definitions {
  /** The position of each definition, ascending. */
  readonly #positions: number[] = [];
  /** For each list, its index in the host, and the index of its first definition in {@link #positions}. */
  readonly #lists: number[] = [];
  readonly #starts: number[] = [];

  /** The index of the list that has the last definition. */
  get lastList(): number | undefined {
    return this.#lists.at(-1);
  }

  /** Whether a run lies behind all known definitions. */
  isNew({ position }: SampleRun): boolean {
    return this.#positions.length === 0 || position > this.#positions.at(-1)!;
  }

  /** Records definitions that were appended to a list, which must be {@link lastList} or a new one. */
  add(list: number, positions: Iterable<number>): void {
    if (list !== this.lastList) {
      this.#lists.push(list);
      this.#starts.push(this.#positions.length);
    }
    for (const position of positions) this.#positions.push(position);
  }

  /** Returns the list that has all definitions of a run, and the place of the first. */
  find({
    position,
    length,
    count,
  }: SampleRun): { readonly list: number; readonly first: number } | undefined {
    const positions = this.#positions;
    const index = firstFrom(positions, position);
    const next = firstFrom(this.#starts, index + 1);
    const last = index + count - 1;
    if (positions[index] !== position || last >= (this.#starts[next] ?? positions.length)) return undefined;
    if (positions[last]! >= position + length) return undefined;
    return { list: this.#lists[next - 1]!, first: index - this.#starts[next - 1]! };
  }
}
