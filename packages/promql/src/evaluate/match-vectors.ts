import type { Budget } from "../budget.ts";
import { PromqlError } from "../errors.ts";
import type { Labels } from "../labels.ts";
import type { Binary, Matching, SetOperator } from "../syntax/expression.ts";
import { isComparison } from "../syntax/expression-kind.ts";
import { type Grouper, matchGrouper } from "./grouper.ts";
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
  workPerKey,
} from "./series.ts";

/** The operands of a binary operation between two vectors. */
export interface Sides {
  readonly left: readonly SteppedSeries[];
  readonly right: readonly SteppedSeries[];
  /** Whether the sides have further series in other parts of a divided query. Neither may then be taken to be empty. */
  readonly isPart?: boolean;
}

/** Groups series by their matching labels. The budget holds the keys. */
async function groupedBy(
  series: readonly SteppedSeries[],
  grouper: Grouper,
  budget: Budget,
): Promise<Map<string, SteppedSeries[]>> {
  const groups = new Map<string, SteppedSeries[]>();
  for (const one of series) {
    const key = grouper.keyOf(one.labels);
    const group = groups.get(key);
    if (group !== undefined) group.push(one);
    else {
      budget.hold(key.length);
      groups.set(key, [one]);
    }
    if (budget.shouldYield(workPerKey)) await budget.yield();
  }
  return groups;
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
  const grouper = matchGrouper(matching);
  const [chosen, others] = operator === "or" ? [right, left] : [left, right];
  const presenceByKey = new Map<string, Uint8Array>();
  for (const [key, group] of await groupedBy(others, grouper, budget))
    presenceByKey.set(key, presence(group, count));
  const stays = operator === "and" ? 1 : 0;
  for (const { labels, present } of chosen) {
    const other = presenceByKey.get(grouper.keyOf(labels));
    if (other === undefined) {
      if (operator === "and") present.fill(0);
    } else for (let i = 0; i < count; i++) if (other[i] !== stays) present[i] = 0;
    if (budget.shouldYield(workPerKey + count)) await budget.yield();
  }
  return operator === "or" ? await joinEqual([...left, ...right], budget) : [...left];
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
  readonly #grouper: Grouper;
  readonly #combine: (left: number, right: number) => number | undefined;
  readonly #combineMixed: (left: Value, right: Value) => Value | undefined;
  readonly #results: SteppedSeries[] = [];
  /** The results that another pair of series may also lead to, by the key of their labels. */
  readonly #sharedResults = new Map<string, SteppedSeries>();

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
    this.#grouper = matchGrouper(binary.matching);
    this.#combine = valueOperator(binary);
    this.#combineMixed = mixedOperator(binary, notes);
  }

  async run(): Promise<SteppedSeries[]> {
    const manyPresent = presence(this.#many, this.#count);
    const candidates = await groupedBy(this.#one, this.#grouper, this.#budget);
    for (const group of candidates.values()) this.#assertUnique(group, manyPresent);
    for (const [key, group] of await groupedBy(this.#many, this.#grouper, this.#budget)) {
      const matches = candidates.get(key);
      if (matches === undefined) continue;
      // Marks the steps at which a pair matched, even if a comparison dropped it, to detect duplicates.
      const taken = this.#hasDistinctResults(group, matches) ? undefined : new Map<string, Uint8Array>();
      for (const many of group) {
        for (const one of matches) {
          this.#combinePair(many, one, taken);
          if (this.#budget.shouldYield(workPerKey + workOf(many))) await this.#budget.yield();
        }
      }
    }
    return this.#results;
  }

  /**
   * Whether each pair of a match group leads to labels that no other pair does, so that no keys have to be compared. A result keeps
   * the matching labels, except for the metric name, and the series of one side differ from each other.
   */
  #hasDistinctResults(group: readonly SteppedSeries[], matches: readonly SteppedSeries[]): boolean {
    const { matching } = this.#binary;
    if (matches.length > 1 || (matching?.on && matching.labels.includes("__name__"))) return false;
    if (group.length === 1) return true;
    if (matching?.many === undefined) return false;
    // The series still differ if they agree in all labels that the result drops or replaces.
    return ["__name__", ...matching.include].every((name) => {
      const value = group[0]!.labels.get(name);
      return group.every(({ labels }) => labels.get(name) === value);
    });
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
        `found duplicate series for the match group ${this.#grouper.labelsOf(there[0]!.labels)} on the ${this.#isLeftMany ? "right" : "left"} ` +
          `hand-side of the operation: [${names.join(", ")}];many-to-many matching not allowed: matching labels must be unique on one side`,
      );
    }
  }

  /** @param taken - undefined if no other pair can lead to the same labels */
  #combinePair(many: SteppedSeries, one: SteppedSeries, taken: Map<string, Uint8Array> | undefined): void {
    const isGrouped = this.#binary.matching?.many !== undefined;
    const labels = this.#resultLabels(many.labels, one.labels);
    let takenAt: Uint8Array | undefined;
    let result: SteppedSeries | undefined;
    if (taken !== undefined) {
      const takenKey = isGrouped ? labels.key : "";
      takenAt = taken.get(takenKey) ?? new Uint8Array(this.#count);
      taken.set(takenKey, takenAt);
      result = this.#sharedResults.get(labels.key);
    }
    const [leftSeries, rightSeries] = this.#isLeftMany ? [many, one] : [one, many];
    const [left, right] = [leftSeries.values, rightSeries.values];
    const combine = this.#combine;
    const isMixed = (many.histograms ?? one.histograms) !== undefined || this.#binary.trims === true;
    if (taken === undefined && !isMixed && !isGrouped) {
      this.#combineInPlace(many, one, labels);
      return;
    }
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
        this.#results.push(result);
        if (taken !== undefined) this.#sharedResults.set(labels.key, result);
      }
      if (result.present[i] === 1) throw severalMatches(isGrouped, labels);
      if (i < result.firstStep) result.firstStep = i;
      if (typeof value === "number") put(result, i, value);
      else putValue(result, i, value, this.#budget);
    }
  }

  /** Turns the left series of a one-to-one match of floats into its result, because no other pair reads it. */
  #combineInPlace(left: SteppedSeries, right: SteppedSeries, labels: Labels): void {
    const { values, present } = left;
    let hasValue = false;
    for (let i = left.firstStep; i < present.length; i++) {
      if (present[i] === 0) continue;
      const value = right.present[i] === 0 ? undefined : this.#combine(values[i]!, right.values[i]!);
      if (value === undefined) present[i] = 0;
      else values[i] = value;
      hasValue ||= value !== undefined;
    }
    if (!hasValue) return;
    this.#budget.takeSamples(this.#count);
    left.labels = labels;
    this.#results.push(left);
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
