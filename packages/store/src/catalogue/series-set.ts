import { type Kind, type Series, seriesKey } from "../sample/sample.ts";
import { isKeyBefore } from "./key-order.ts";
import { hasInstance } from "./series-limits.ts";
import type { SeriesTable } from "./series-table.ts";
import { type InTurns, keySteps, type StepBudget, sorted } from "./turns.ts";

/** Lists up to this length are sorted without a pause. */
const fewNumbers = 1_024;
/** Lists up to this length are plain arrays, which then take less memory than typed ones. */
const plainMax = 24;

/** A list of series numbers. */
export type SeriesNumbers = Int32Array | readonly number[];

const none: SeriesNumbers = [];

/**
 * The series of one host, as numbers in the table that all hosts share. Hosts with the same series also share the list, once it
 * has been sorted.
 */
export class SeriesSet implements Iterable<Series> {
  readonly #table: SeriesTable;
  /** The host's number. */
  #host: number;
  /** An unsorted list may have spare capacity. A sorted one has none and is never modified, because other hosts may share it. */
  #numbers: SeriesNumbers = none;
  #size = 0;
  #withInstance = 0;
  #isOrdered = true;
  /** The rare series whose kind on this host differs from that in the table, by number. */
  #otherKinds: Map<number, Series> | undefined;
  #hasMixedKinds = false;

  constructor(table: SeriesTable, host: number) {
    this.#table = table;
    this.#host = host;
  }

  get size(): number {
    return this.#size;
  }

  /** How many of them have a label `instance`. */
  get withInstance(): number {
    return this.#withInstance;
  }

  /** The host's number. */
  get host(): number {
    return this.#host;
  }

  /** Whether a series was reported with several kinds. It then has the smallest, which differs from that in some fragments. */
  get hasMixedKinds(): boolean {
    return this.#hasMixedKinds;
  }

  /** Yields the host's series, unsorted. O(series). */
  *all(): Generator<Series, void> {
    for (let i = 0; i < this.#size; i++) yield this.at(this.#numbers[i]!);
  }

  /** Whether the host has a series of this name and labels. O(labels + log hosts). */
  has(series: Pick<Series, "name" | "labels">): boolean {
    return this.hasNumber(this.#table.find(series));
  }

  hasNumber(number: number): boolean {
    return number >= 0 && this.#table.hasHost(number, this.#host);
  }

  /** Returns a series with the kind that it has on this host. */
  at(number: number): Series {
    return this.#otherKinds?.get(number) ?? this.#table.at(number);
  }

  /** The kind that a series has on the host; the one given, when the host has no such series. */
  kindOf(series: Series): Kind {
    const number = this.#table.find(series);
    return this.hasNumber(number) ? this.at(number).kind : series.kind;
  }

  /** Adds a series, or lowers its kind (R4). @returns its number, and whether anything changed */
  add(series: Series): { number: number; isNew: boolean; hasChanged: boolean } {
    const number = this.#table.intern(series);
    const isNew = !this.#table.hasHost(number, this.#host);
    if (isNew) {
      this.#table.addHost(number, this.#host);
      this.#push(number);
      if (hasInstance(series)) this.#withInstance++;
    } else {
      const { kind } = this.at(number);
      if (kind !== series.kind) this.#hasMixedKinds = true;
      if (kind <= series.kind) return { number, isNew, hasChanged: false };
    }
    this.#setKind(number, series.kind);
    return { number, isNew, hasChanged: true };
  }

  #setKind(number: number, kind: Kind): void {
    this.#forgetKind(number);
    const shared = this.#table.at(number);
    if (shared.kind === kind) return;
    this.#otherKinds ??= new Map();
    this.#otherKinds.set(number, { ...shared, kind });
    this.#table.countKind(number, kind, 1);
  }

  #forgetKind(number: number): void {
    const other = this.#otherKinds?.get(number);
    if (other === undefined) return;
    this.#otherKinds!.delete(number);
    this.#table.countKind(number, other.kind, -1);
  }

  #push(number: number): void {
    const known = this.#numbers;
    if (known instanceof Int32Array && this.#size < known.length) known[this.#size] = number;
    else if (!(known instanceof Int32Array) && this.#size < plainMax) this.#numbers = known.concat(number);
    else {
      const numbers = new Int32Array(this.#size + (this.#size >> 2) + 16);
      numbers.set(known);
      numbers[this.#size] = number;
      this.#numbers = numbers;
    }
    this.#size++;
    this.#isOrdered = false;
  }

  /** Returns a copy of the numbers, in their current order. */
  #copy(): Int32Array {
    const numbers = this.#numbers;
    return numbers instanceof Int32Array ? numbers.slice(0, this.#size) : new Int32Array(numbers);
  }

  /** Returns the numbers in no order. They are valid until the set changes. */
  unsorted(): SeriesNumbers {
    const numbers = this.#numbers;
    return numbers instanceof Int32Array ? numbers.subarray(0, this.#size) : numbers;
  }

  /** Numbers in order of {@link seriesKey}; not to be written to. O(n log n) after a series was added, else O(1). */
  numbers(): SeriesNumbers {
    if (this.#isOrdered) return this.#numbers;
    const known = this.#numbers;
    // Few hosts have the same series with a label `instance`, so a short list of those is not worth sharing.
    this.#numbers =
      known instanceof Int32Array || this.#withInstance === 0
        ? this.#table.orders.made(
            this.#copy().sort(),
            (numbers) => new Int32Array(this.#inOrderOfKeys(numbers)),
          )
        : this.#inOrderOfKeys(known);
    this.#isOrdered = true;
    return this.#numbers;
  }

  /**
   * Returns those of its numbers that are in a set, unsorted, if sorting them alone is much cheaper than {@link SeriesSet.numbers}. A
   * large host with pods gains series all the time, so its order never lasts.
   */
  fewAmong(included: Pick<ReadonlySet<number>, "has">): Int32Array | undefined {
    if (this.#isOrdered || this.#size <= fewNumbers) return undefined;
    const found = this.#copy().filter((number) => included.has(number));
    return 4 * found.length <= this.#size ? found : undefined;
  }

  /**
   * As {@link SeriesSet.numbers}, but sorts a long list with pauses. Series that are added meanwhile are missing from the
   * result, and removed ones may be in it. Returns undefined if series numbers were reassigned.
   */
  *numbersInTurns(budget: StepBudget): InTurns<SeriesNumbers | undefined> {
    if (this.#isOrdered || this.#size <= fewNumbers) {
      if (budget.isOver(this.#isOrdered ? 1 : this.#size * keySteps)) yield;
      return this.numbers();
    }
    const table = this.#table;
    const { generation } = table;
    const own = this.#numbers;
    const size = this.#size;
    const numbers = this.#copy().sort();
    const known = table.orders.find(numbers);
    if (known !== undefined) return this.numbers();
    // A series may be removed from the table during a pause. Keys would take several times the memory of the series.
    const series = Array.from(numbers, (number) => table.at(number));
    const places = yield* sorted([...numbers.keys()], (a, b) => isKeyBefore(series[a]!, series[b]!), budget);
    if (table.generation !== generation) return undefined;
    const list = Int32Array.from(places, (place) => numbers[place]!);
    if (this.#isOrdered || this.#numbers !== own || this.#size !== size) return list;
    this.#numbers = table.orders.made(numbers, () => list);
    this.#isOrdered = true;
    return this.#numbers;
  }

  #inOrderOfKeys(numbers: SeriesNumbers): number[] {
    const keyed = Array.from(numbers, (number) => ({ number, key: seriesKey(this.#table.at(number)) }));
    return keyed.sort((a, b) => (a.key < b.key ? -1 : 1)).map(({ number }) => number);
  }

  /** In order of {@link seriesKey}. */
  *[Symbol.iterator](): Generator<Series> {
    for (const number of this.numbers()) yield this.at(number);
  }

  /** Drops up to `max` series and returns their numbers. The caller must remove the host from them in the table. */
  drop(isStale: (number: number) => boolean, max: number = Number.POSITIVE_INFINITY): number[] {
    const stale: number[] = [];
    const kept = this.#copy().filter((number) => {
      const isKept = stale.length === max || !isStale(number);
      if (!isKept) stale.push(number);
      return isKept;
    });
    if (stale.length === 0) return stale;
    this.#numbers = kept.length <= plainMax ? Array.from(kept) : kept;
    this.#size = kept.length;
    for (const number of stale) {
      if (hasInstance(this.#table.at(number))) this.#withInstance--;
      this.#forgetKind(number);
    }
    return stale;
  }

  /** Gives up the host number, so that another host can reuse it. The set must be empty. */
  disown(): void {
    this.#host = -1;
  }
}
