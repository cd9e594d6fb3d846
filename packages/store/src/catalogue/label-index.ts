import { type Condition, textOf } from "../matcher/matcher.ts";
import type { Label, Series } from "../sample/sample.ts";
import { BitSet } from "./bit-set.ts";
import { countOf, hasPosting, itemsOf, type Postings, withoutPostings, withPosting } from "./postings.ts";
import { type InTurns, lookSteps, type StepBudget } from "./turns.ts";

/** A value that a label has in some series, and those series. */
export class LabelValue {
  /** The interned label object, which all these series share. */
  readonly label: Label;
  /** A number that identifies the value. */
  readonly symbol: number;
  /** The postings list of series numbers; undefined until the first is added. */
  series: Postings | undefined;

  constructor(label: Label, symbol: number) {
    this.label = label;
    this.symbol = symbol;
  }

  /** @param number - a series number that is not in the list yet */
  add(number: number): void {
    this.series = withPosting(this.series, number);
  }
}

type Values = Map<string, LabelValue>;

/** The approximate memory of a value without its text. */
const valueBytes = 200;

/** Gives an index access to the series by number. */
export interface SeriesSource {
  /** An exclusive upper bound on the series numbers. */
  readonly bound: number;
  /** The numbers of all series, ascending. */
  all(): Int32Array;
  /** Whether the series still exists. */
  has(number: number): boolean;
  at(number: number): Series;
}

/**
 * An inverted index from metric names and label values to series numbers. It evaluates matchers by intersecting and merging
 * postings lists, so a regular expression runs at most once for each label value rather than for each series.
 */
export class LabelIndex {
  readonly #names: Values = new Map();
  readonly #labels: Map<string, Values> = new Map();
  #symbols = 0;
  #valueBytes = 0;

  /** The approximate memory of the distinct values, without their postings. */
  get memoryBytes(): number {
    return this.#valueBytes;
  }

  /** Returns the entry for a metric name, as a value of `__name__`, and creates it if necessary. */
  ensureName(name: string): LabelValue {
    return this.#ensure(this.#names, "__name__", name);
  }

  ensureLabel({ name, value }: Label): LabelValue {
    let values = this.#labels.get(name);
    if (values === undefined) {
      values = new Map();
      this.#labels.set(name, values);
    }
    return this.#ensure(values, name, value);
  }

  #ensure(values: Values, name: string, value: string): LabelValue {
    let known = values.get(value);
    if (known === undefined) {
      known = new LabelValue({ name, value }, this.#symbols++);
      values.set(value, known);
      this.#valueBytes += valueBytes + value.length;
    }
    return known;
  }

  /** Returns the entry for a metric name; undefined if no series has it. */
  name(name: string): LabelValue | undefined {
    return this.#names.get(name);
  }

  label({ name, value }: Label): LabelValue | undefined {
    return this.#labels.get(name)?.get(value);
  }

  /** The values of one label, or of all labels and `__name__`. */
  *values(label?: string): Generator<LabelValue, void> {
    const all = label === undefined ? [this.#names, ...this.#labels.values()] : [this.#valuesOf(label)];
    for (const values of all) yield* values?.values() ?? [];
  }

  /** Removes series from the index, with one pass over each affected postings list. @param numbers - ascending */
  removeAll(numbers: Int32Array, source: SeriesSource): void {
    const removed = new Map<LabelValue, { readonly values: Values; numbers: Postings }>();
    const remove = (values: Values, text: string, number: number): void => {
      const value = values.get(text)!;
      const own = removed.get(value);
      if (own === undefined) removed.set(value, { values, numbers: number });
      else own.numbers = withPosting(own.numbers, number);
    };
    for (const number of numbers) {
      const { name, labels } = source.at(number);
      remove(this.#names, name, number);
      for (const label of labels) remove(this.#labels.get(label.name)!, label.value, number);
    }
    for (const [value, { values, numbers: own }] of removed) {
      value.series = withoutPostings(value.series!, own);
      if (value.series !== undefined) continue;
      values.delete(value.label.value);
      this.#valueBytes -= valueBytes + value.label.value.length;
      if (values.size === 0 && values !== this.#names) this.#labels.delete(value.label.name);
    }
  }

  /**
   * Returns the ascending numbers of the series that meet all conditions, or undefined, meaning all series, if there are no
   * conditions. Series numbers must not be reassigned during a pause. Other concurrent changes may or may not show in the
   * result.
   */
  *select(
    conditions: readonly Condition[],
    source: SeriesSource,
    budget: StepBudget,
  ): InTurns<Int32Array | undefined> {
    let numbers: Int32Array | undefined;
    const order = (a: Condition, b: Condition): number =>
      costOf(a) - costOf(b) || this.#listedCount(a) - this.#listedCount(b);
    for (const condition of conditions.toSorted(order)) {
      numbers = yield* numbers === undefined
        ? this.#listed(condition, source, budget)
        : this.#narrowed(numbers, condition, source, budget);
      if (numbers.length === 0) break;
    }
    return numbers;
  }

  /** Returns the number of series that match an equality condition, and the maximum integer for other conditions. */
  #listedCount({ label, literals, isNegated }: Condition): number {
    if (literals?.size !== 1 || isNegated) return Number.MAX_SAFE_INTEGER;
    const [value] = literals;
    const postings = this.#valuesOf(label)?.get(value!)?.series;
    return postings === undefined ? 0 : countOf(postings);
  }

  *#listed(condition: Condition, source: SeriesSource, budget: StepBudget): InTurns<Int32Array> {
    const matchesAbsent = condition.test("");
    const values = yield* this.#valuesWhere(condition, !matchesAbsent, budget);
    if (matchesAbsent) {
      const all = source.all();
      if (budget.isOver(all.length)) yield;
      return values.length === 0
        ? all
        : yield* split(all, yield* unionOf(values, source, budget), false, budget);
    }
    // A single postings list needs no union.
    if (values.length === 1)
      return values[0]!.series === undefined ? none : itemsOf(values[0]!.series).slice();
    const union = yield* unionOf(values, source, budget);
    const items = union.items();
    if (budget.isOver(items.length + source.bound / 32)) yield;
    return items;
  }

  *#narrowed(
    numbers: Int32Array,
    condition: Condition,
    source: SeriesSource,
    budget: StepBudget,
  ): InTurns<Int32Array> {
    const values = this.#valuesOf(condition.label);
    const only = onlyValueOf(condition);
    if (only !== undefined && numbers.length <= fewSeries) {
      const postings = values?.get(only)?.series;
      const kept = postings === undefined ? none : numbers.filter((number) => hasPosting(postings, number));
      if (budget.isOver(numbers.length)) yield;
      return kept;
    }
    const distinct = values?.size ?? 0;
    if (numbers.length <= (condition.size > 0 ? distinct : fewSeries)) {
      const kept: number[] = [];
      for (const number of numbers) {
        // The series may have been removed during a pause.
        if (source.has(number) && condition.test(textOf(source.at(number), condition.label)))
          kept.push(number);
        if (budget.isOver(condition.lastCost)) yield;
      }
      return Int32Array.from(kept);
    }
    const matchesAbsent = condition.test("");
    const listed = yield* this.#valuesWhere(condition, !matchesAbsent, budget);
    return yield* split(numbers, yield* unionOf(listed, source, budget), !matchesAbsent, budget);
  }

  /** Returns the values of a condition's label for which its test gives `matching`. */
  *#valuesWhere(condition: Condition, matching: boolean, budget: StepBudget): InTurns<LabelValue[]> {
    const { label, literals, isNegated } = condition;
    const values = this.#valuesOf(label);
    if (values === undefined) return [];
    if (literals !== undefined && matching !== isNegated)
      return [...literals].flatMap((value) => values.get(value) ?? []);
    const found: LabelValue[] = [];
    for (const value of values.values()) {
      if (condition.test(value.label.value) === matching) found.push(value);
      if (budget.isOver(condition.lastCost)) yield;
    }
    return found;
  }

  #valuesOf(label: string): Values | undefined {
    return label === "__name__" ? this.#names : this.#labels.get(label);
  }
}

/** Up to this many candidates are tested one by one instead of being intersected with a condition's postings lists. */
const fewSeries = 4_096;

/** Returns the value of a condition of the form `label="value"`, unless it is empty and so also matches series without the label. */
function onlyValueOf({ literals, isNegated }: Condition): string | undefined {
  if (literals?.size !== 1 || isNegated) return undefined;
  const [value] = literals;
  return value === "" ? undefined : value;
}

/** Ranks conditions so that the cheap and selective ones are evaluated first. */
function costOf(condition: Condition): number {
  const lists = condition.literals !== undefined && !condition.isNegated ? 0 : 1;
  return 4 * Number(condition.test("")) + 2 * Number(condition.size > 0) + lists;
}

function* unionOf(
  values: readonly LabelValue[],
  { bound }: SeriesSource,
  budget: StepBudget,
): InTurns<BitSet> {
  const union = new BitSet(bound);
  for (const { series } of values) {
    // The value's last series may have been removed during a pause.
    if (series === undefined) continue;
    const items = itemsOf(series);
    union.addAll(items);
    if (budget.isOver(lookSteps + items.length)) yield;
  }
  return union;
}

/** Keeps the numbers that are in a set or, if `isWithin` is false, those that are not. */
function* split(
  numbers: Int32Array,
  set: BitSet,
  isWithin: boolean,
  budget: StepBudget,
): InTurns<Int32Array> {
  const kept = new Int32Array(numbers.length);
  let count = 0;
  for (let begin = 0; begin < numbers.length; begin += splitLength) {
    const end = Math.min(begin + splitLength, numbers.length);
    for (let i = begin; i < end; i++) if (set.has(numbers[i]!) === isWithin) kept[count++] = numbers[i]!;
    if (budget.isOver(end - begin)) yield;
  }
  return kept.subarray(0, count);
}

/** Numbers that are looked at between two checks of the budget. */
const splitLength = 8_192;

const none = new Int32Array(0);
