import type { Budget } from "../budget.ts";
import { PromqlError } from "../errors.ts";
import type { Labels } from "../labels.ts";
import type { Binary, Matching, SetOperator } from "../syntax/expression.ts";
import { isComparison } from "../syntax/expression-kind.ts";
import type { HistogramNotes } from "./histogram-notes.ts";
import { mixedOperator } from "./histogram-operators.ts";
import { valueOperator } from "./operators.ts";
import {
  emptySeries,
  joinEqual,
  markPresent,
  put,
  putValue,
  type SteppedSeries,
  type Value,
  valueAt,
  workOf,
} from "./series.ts";

/** The operands of a binary operation between two vectors. */
export interface Sides {
  readonly left: readonly SteppedSeries[];
  readonly right: readonly SteppedSeries[];
  /** Whether the sides have further series in other parts of a divided query. Neither may then be taken to be empty. */
  readonly isPart?: boolean;
}

/** Returns a function that reduces a series' labels to those compared by `on` or `ignoring`. */
function matchKey(matching: Matching | undefined): (labels: Labels) => Labels {
  if (matching === undefined) return (labels) => labels.nameless;
  if (matching.on) {
    const names = new Set(matching.labels);
    return (labels) => labels.only(names);
  }
  const names = new Set(["__name__", ...matching.labels]);
  return (labels) => labels.without(names);
}

/** Groups series by their matching labels. */
function groupedBy(
  series: readonly SteppedSeries[],
  keyOf: (labels: Labels) => Labels,
): Map<string, SteppedSeries[]> {
  return Map.groupBy(series, ({ labels }) => keyOf(labels).key);
}

/** Returns, for each step, whether any of the series has a value. */
function presence(series: readonly SteppedSeries[], count: number): Uint8Array {
  const any = new Uint8Array(count);
  for (const one of series) markPresent(any, one);
  return any;
}

/**
 * Evaluates `and`, `or` and `unless`, which at each step keep or drop a series depending on whether the other side has a
 * match.
 */
export async function combineSets(
  operator: SetOperator,
  { left, right }: Sides,
  matching: Matching | undefined,
  { count, budget }: { readonly count: number; readonly budget: Budget },
): Promise<SteppedSeries[]> {
  const keyOf = matchKey(matching);
  const [chosen, others] = operator === "or" ? [right, left] : [left, right];
  const presenceByKey = new Map(
    [...groupedBy(others, keyOf)].map(([key, group]) => [key, presence(group, count)] as const),
  );
  const stays = operator === "and" ? 1 : 0;
  for (const { labels, present } of chosen) {
    const other = presenceByKey.get(keyOf(labels).key);
    if (other === undefined) {
      if (operator === "and") present.fill(0);
    } else for (let i = 0; i < count; i++) if (other[i] !== stays) present[i] = 0;
    if (budget.shouldYield(count)) await budget.yield();
  }
  return operator === "or" ? joinEqual([...left, ...right], budget) : [...left];
}

/**
 * Applies an arithmetic operator or a comparison to the series of two vectors that match.
 *
 * @throws {PromqlError} PROMQL_FAILED when a series has several matches that `group_left` or `group_right` does not allow
 */
export async function matchVectors(
  binary: Binary,
  sides: Sides,
  limits: { readonly count: number; readonly budget: Budget },
  notes: HistogramNotes,
): Promise<SteppedSeries[]> {
  return await new VectorMatch(binary, sides, limits, notes).run();
}

class VectorMatch {
  readonly #binary: Binary;
  readonly #many: readonly SteppedSeries[];
  readonly #one: readonly SteppedSeries[];
  /** Whether the left operand is the "many" side. It is also true for one-to-one matching. */
  readonly #isLeftMany: boolean;
  readonly #isPart: boolean;
  readonly #count: number;
  readonly #budget: Budget;
  readonly #keyOf: (labels: Labels) => Labels;
  readonly #combine: (left: number, right: number) => number | undefined;
  readonly #combineMixed: (left: Value, right: Value) => Value | undefined;

  constructor(
    binary: Binary,
    { left, right, isPart = false }: Sides,
    { count, budget }: { readonly count: number; readonly budget: Budget },
    notes: HistogramNotes,
  ) {
    this.#binary = binary;
    this.#isLeftMany = binary.matching?.many !== "right";
    [this.#many, this.#one] = this.#isLeftMany ? [left, right] : [right, left];
    this.#isPart = isPart;
    this.#count = count;
    this.#budget = budget;
    this.#keyOf = matchKey(binary.matching);
    this.#combine = valueOperator(binary);
    this.#combineMixed = mixedOperator(binary, notes);
  }

  async run(): Promise<SteppedSeries[]> {
    const manyPresent = presence(this.#many, this.#count);
    const candidates = groupedBy(this.#one, this.#keyOf);
    for (const group of candidates.values()) this.#assertUnique(group, manyPresent);
    const results = new Map<string, SteppedSeries>();
    for (const [key, group] of groupedBy(this.#many, this.#keyOf)) {
      const matches = candidates.get(key);
      if (matches === undefined) continue;
      // Marks the steps at which a pair matched, even if a comparison dropped it, to detect duplicates. One pair needs no
      // check.
      const taken = group.length * matches.length > 1 ? new Map<string, Uint8Array>() : undefined;
      for (const many of group) {
        for (const one of matches) {
          this.#combinePair({ many, one, taken, results });
          if (this.#budget.shouldYield(workOf(many))) await this.#budget.yield();
        }
      }
    }
    return [...results.values()];
  }

  /** Throws if a match group on the "one" side has several series at a step where the other side has any series. */
  #assertUnique(group: readonly SteppedSeries[], otherSide: Uint8Array): void {
    if (group.length === 1) return;
    for (let i = 0; i < this.#count; i++) {
      if (otherSide[i] === 0 && !this.#isPart) continue;
      const there = group.filter(({ present }) => present[i] === 1);
      if (there.length < 2) continue;
      const names = there
        .map(({ labels }) => String(labels))
        .sort()
        .slice(0, 2);
      throw new PromqlError(
        "PROMQL_FAILED",
        `found duplicate series for the match group ${this.#keyOf(there[0]!.labels)} on the ${this.#isLeftMany ? "right" : "left"} ` +
          `hand-side of the operation: [${names.join(", ")}];many-to-many matching not allowed: matching labels must be unique on one side`,
      );
    }
  }

  #combinePair({
    many,
    one,
    taken,
    results,
  }: {
    readonly many: SteppedSeries;
    readonly one: SteppedSeries;
    readonly taken: Map<string, Uint8Array> | undefined;
    readonly results: Map<string, SteppedSeries>;
  }): void {
    const isGrouped = this.#binary.matching?.many !== undefined;
    const labels = this.#resultLabels(many.labels, one.labels);
    const takenKey = isGrouped ? labels.key : "";
    const takenAt = taken && (taken.get(takenKey) ?? new Uint8Array(this.#count));
    if (takenAt !== undefined) taken?.set(takenKey, takenAt);
    let result = results.get(labels.key);
    const [leftSeries, rightSeries] = this.#isLeftMany ? [many, one] : [one, many];
    const [left, right] = [leftSeries.values, rightSeries.values];
    const combine = this.#combine;
    const isMixed = (many.histograms ?? one.histograms) !== undefined || this.#binary.trims === true;
    for (let i = Math.max(many.firstStep, one.firstStep); i < left.length; i++) {
      if (many.present[i] === 0 || one.present[i] === 0) continue;
      if (takenAt?.[i] === 1) throw severalMatches(isGrouped, labels);
      if (takenAt !== undefined) takenAt[i] = 1;
      const value = isMixed
        ? this.#combineMixed(valueAt(leftSeries, i), valueAt(rightSeries, i))
        : combine(left[i]!, right[i]!);
      if (value === undefined) continue;
      if (result === undefined) {
        result = emptySeries(labels, this.#count, this.#budget, i);
        results.set(labels.key, result);
      }
      if (result.present[i] === 1) throw severalMatches(isGrouped, labels);
      if (i < result.firstStep) result.firstStep = i;
      if (typeof value === "number") put(result, i, value);
      else putValue(result, i, value, this.#budget);
    }
  }

  #resultLabels(many: Labels, one: Labels): Labels {
    const { operator, returnsBool, matching } = this.#binary;
    let labels = returnsBool || !isComparison(operator) ? many.nameless : many;
    if (matching?.many === undefined) {
      // Without `on` or `ignoring`, all labels are compared and kept.
      if (matching === undefined) return labels;
      const names = new Set(matching.labels);
      return matching.on ? labels.only(names) : labels.without(names);
    }
    for (const name of matching.include) labels = labels.with(name, one.get(name));
    return labels;
  }
}

function severalMatches(isGrouped: boolean, labels: Labels): PromqlError {
  return new PromqlError(
    "PROMQL_FAILED",
    isGrouped
      ? `multiple matches for labels: grouping labels must ensure unique matches, and several series become ${labels}`
      : "multiple matches for labels: many-to-one matching must be explicit (group_left/group_right)",
  );
}
