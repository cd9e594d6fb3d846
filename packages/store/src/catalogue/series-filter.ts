import type { CompiledMatchers, Condition } from "../matcher/matcher.ts";
import { textOf } from "../matcher/matcher.ts";
import type { Series } from "../sample/sample.ts";
import { nameHashOf } from "./series-dictionary.ts";
import type { SeriesTable } from "./series-table.ts";

/** Lists whose places are remembered; beyond it all are forgotten. */
const listsMax = 256;
/** A dictionary is searched once for each metric name, up to this many. */
const namesMax = 16;

/** The conditions on series that only compare texts. Others take too long for one turn. */
export class SeriesFilter {
  /** The hashes of the only metric names that can match; undefined when the conditions do not list a few. */
  readonly nameHashes: readonly number[] | undefined;
  readonly #conditions: readonly Condition[];
  #table: SeriesTable | undefined;
  #generation = -1;
  /** By number: 1 for those that pass, 2 for others, 0 where that is not known. */
  #known: Uint8Array = new Uint8Array(0);
  /** By list of numbers, which hosts that run the same program share. */
  readonly #places = new Map<Int32Array, readonly number[]>();

  private constructor(conditions: readonly Condition[]) {
    this.#conditions = conditions;
    const names = conditions.find(
      ({ label, literals, isNegated }) =>
        label === "__name__" && literals !== undefined && literals.size <= namesMax && !isNegated,
    )?.literals;
    this.nameHashes = names && Array.from(names, nameHashOf);
  }

  /** Undefined when there is no such condition. */
  static of(matchers: CompiledMatchers | undefined): SeriesFilter | undefined {
    const conditions = matchers?.onSeries.filter(({ size }) => size === 0) ?? [];
    return conditions.length === 0 ? undefined : new SeriesFilter(conditions);
  }

  /** Whether a series may match. */
  passes(table: SeriesTable, number: number): boolean {
    // It may have been removed by now.
    return table.has(number) && this.matches(table.at(number));
  }

  /** As {@link passes}, by name and labels. */
  matches(series: Pick<Series, "name" | "labels">): boolean {
    for (const condition of this.#conditions)
      if (!condition.test(textOf(series, condition.label))) return false;
    return true;
  }

  /** As {@link passes}, for series that many hosts have. */
  #passesShared(table: SeriesTable, number: number): boolean {
    if (number >= this.#known.length) this.#grow(number + 1);
    if (this.#known[number] === 0) this.#known[number] = this.passes(table, number) ? 1 : 2;
    return this.#known[number] === 1;
  }

  /** Where in a list of numbers, which never changes, those are that pass. O(1) for a list that was asked for lately. */
  placesIn(table: SeriesTable, numbers: Int32Array): readonly number[] {
    this.#follow(table);
    const known = this.#places.get(numbers);
    if (known !== undefined) return known;
    const places: number[] = [];
    for (let place = 0; place < numbers.length; place++)
      if (this.#passesShared(table, numbers[place]!)) places.push(place);
    if (this.#places.size === listsMax) this.#places.clear();
    this.#places.set(numbers, places);
    return places;
  }

  /** Forgets what is known when numbers mean other series. */
  #follow(table: SeriesTable): void {
    if (table === this.#table && table.generation === this.#generation) return;
    this.#table = table;
    this.#generation = table.generation;
    this.#known = new Uint8Array(0);
    this.#places.clear();
  }

  #grow(size: number): void {
    const known = new Uint8Array(2 * size);
    known.set(this.#known);
    this.#known = known;
  }
}
