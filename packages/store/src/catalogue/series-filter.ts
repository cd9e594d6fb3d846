import type { CompiledMatchers, Condition } from "../matcher/matcher.ts";
import { textOf } from "../matcher/matcher.ts";
import type { Series } from "../sample/sample.ts";
import { nameHashOf } from "./series-hash.ts";
import type { SeriesTable } from "./series-table.ts";

/** The size of the cache of {@link SeriesFilter.placesIn}, which is cleared when it is full. */
const listsMax = 256;
/** A dictionary is searched once for each metric name, up to this many. */
const namesMax = 256;

/**
 * Filters last values by their age, and by the conditions that only compare strings. Regular expressions are ignored, as too slow
 * without pauses.
 */
export class SeriesFilter {
  /** The hashes of the only metric names that can match; undefined when the conditions do not list a few. */
  readonly nameHashes: readonly number[] | undefined;
  /** Older last values are left out. */
  readonly sinceMs: number;
  readonly #conditions: readonly Condition[];
  #table: SeriesTable | undefined;
  #generation = -1;
  /** Cached results by series number: 1 for passed, 2 for failed, 0 for not tested yet. */
  #known: Uint8Array = new Uint8Array(0);
  /** Cached results of {@link placesIn}, by list. Hosts that run the same program share their lists. */
  readonly #places = new Map<Int32Array, readonly number[]>();

  private constructor(conditions: readonly Condition[], sinceMs: number) {
    this.sinceMs = sinceMs;
    this.#conditions = conditions;
    const names = conditions.find(
      ({ label, literals, isNegated }) =>
        label === "__name__" && literals !== undefined && literals.size <= namesMax && !isNegated,
    )?.literals;
    this.nameHashes = names && Array.from(names, nameHashOf);
  }

  /** Creates a filter, or returns undefined if it would pass everything. */
  static of(matchers: CompiledMatchers | undefined, sinceMs?: number): SeriesFilter | undefined {
    const conditions = matchers?.onSeries.filter(({ size }) => size === 0) ?? [];
    if (conditions.length === 0 && sinceMs === undefined) return undefined;
    return new SeriesFilter(conditions, sinceMs ?? Number.NEGATIVE_INFINITY);
  }

  /** Whether the filter has conditions on series, and not only on age. */
  get hasConditions(): boolean {
    return this.#conditions.length > 0;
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

  /** As {@link passes}, but caches the result, since many hosts may have the series. */
  #passesShared(table: SeriesTable, number: number): boolean {
    if (number >= this.#known.length) this.#grow(number + 1);
    if (this.#known[number] === 0) this.#known[number] = this.passes(table, number) ? 1 : 2;
    return this.#known[number] === 1;
  }

  /** Returns the indexes of the passing series in an immutable list of series numbers. O(1) for a recently used list. */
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

  /** Clears the caches if the table is another one or has reassigned series numbers. */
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
