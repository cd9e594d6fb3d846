import type { Budget } from "../budget.ts";
import { multiplied } from "../histogram/arithmetic.ts";
import { histogramSamples, runBytes } from "../histogram/run.ts";
import { Labels } from "../labels.ts";
import type { SeriesSamples, SeriesSource } from "../source.ts";
import { typeOf } from "../syntax/check-types.ts";
import type {
  Aggregation,
  Binary,
  Call,
  Expression,
  MatrixSelector,
  Subquery,
  VectorSelector,
} from "../syntax/expression.ts";
import { isComparison, isSetOperator, unwrapped } from "../syntax/expression-kind.ts";
import { aggregate, sizeOf } from "./aggregate.ts";
import type { Annotations } from "./annotations.ts";
import { combinerOf, type PartResult, type QueryPart } from "./division.ts";
import { endOf, type Grid, instantAt, type QueryGrid, shiftedGrid, stepAt, subqueryGrid } from "./grid.ts";
import {
  estimateAll,
  fractionEstimate,
  nativeFunctions,
  quantileEstimate,
  selectorsOfTotals,
} from "./histogram-functions.ts";
import { HistogramNotes } from "./histogram-notes.ts";
import { mixedOperator } from "./histogram-operators.ts";
import { histogramWindowFunctions } from "./histogram-windows.ts";
import { labelJoin, labelReplace } from "./label-functions.ts";
import { combineSets, matchVectors } from "./match-vectors.ts";
import { functionsWithNames, staysApartWithoutName } from "./names.ts";
import { valueOperator } from "./operators.ts";
import type { Division } from "./part-requests.ts";
import { partialSums } from "./partial-sums.ts";
import {
  applyToWindows,
  lastMixedValues,
  lastValues,
  lenderOf,
  readSeries,
  reductionFor,
  requestFor,
  type SelectorOptions,
  workPerSeries,
} from "./read.ts";
import {
  bytesOf,
  dropHistograms,
  emptySeries,
  gather,
  hasValues,
  joinEqual,
  put,
  putSamples,
  putValue,
  recycle,
  type SteppedSeries,
  takeRuns,
  type Value,
  valueAt,
  workOf,
} from "./series.ts";
import { sortByLabels, sortByValue, sorted } from "./sort.ts";
import { calendarFunctions, scalarFunctions, valueFunctions } from "./value-functions.ts";
import { type RangeFunction, windowFunctions } from "./window-functions.ts";

/** The state and settings that all parts of a query share. */
export interface EvaluationContext {
  readonly source: SeriesSource;
  readonly budget: Budget;
  readonly annotations: Annotations;
  /** The evaluation timestamps of the whole query. Subqueries and shifted selectors use other grids. */
  readonly query: QueryGrid;
  readonly lookBackMs: number;
  /** The step of subqueries that do not specify one. */
  readonly subqueryStepMs: number;
  /** See `QueryOptions.delegate`. */
  readonly delegate?: ((call: Call) => Promise<Delegated | undefined>) | undefined;
  /** The expressions that the source may evaluate in parts, each with the function that asks it to. */
  readonly divisions: ReadonlyMap<Expression, Division>;
  /** The part that is evaluated, if this is not a whole query. */
  readonly part: QueryPart | undefined;
}

interface Delegated {
  readonly series: readonly SeriesSamples[];
  readonly samplesUsed: number;
  readonly warnings?: readonly string[];
  readonly infos?: readonly string[];
}

type Batches = AsyncGenerator<SteppedSeries[]>;

/** Maps the values of a vector. A result of undefined removes the value. */
interface Change {
  /** Is used for series of floats. Default: `ofAny`. */
  readonly ofFloat?: ((value: number, index: number) => number | undefined) | undefined;
  /** Is used for series with histograms. Without it, histograms are removed. */
  readonly ofAny?: (value: Value, index: number) => Value | undefined;
}

const negation: Change = {
  ofFloat: (value) => -value,
  ofAny: (value) => (typeof value === "number" ? -value : multiplied(value, -1)),
};

/**
 * Evaluates an expression at all steps of a grid at once, instead of step by step. Series stream in batches through
 * selectors, functions and aggregations such as `sum`. They are buffered only where an operator needs all of them together,
 * as vector matching does.
 */
export class Evaluator {
  readonly #context: EvaluationContext;
  /** See `AggregationContext.weights`. */
  readonly weights: WeakMap<SteppedSeries, Float64Array> = new WeakMap();
  /** The start positions of the selectors of whose histograms the query needs only counts and sums. */
  readonly #totalsOnly: Set<number>;
  readonly #warn = (message: string): void => this.#context.annotations.adopt([message]);

  constructor(context: EvaluationContext) {
    this.#context = context;
    this.#totalsOnly = new Set(context.part?.totalsOnly);
  }

  /** Evaluates an instant vector and yields its series in batches. */
  async *vector(expression: Expression, grid: Grid): Batches {
    const division = this.#context.divisions.get(expression);
    const parts = division && (await division());
    if (parts !== undefined) return yield* this.#combined(expression, grid, parts);
    switch (expression.kind) {
      case "vectorSelector":
        yield* this.#select(expression, grid);
        return;
      case "parentheses":
        yield* this.vector(expression.body, grid);
        return;
      case "unary":
        if (expression.operator === "+") yield* this.vector(expression.body, grid);
        else yield* this.#changed(expression.body, grid, negation);
        return;
      case "binary":
        yield* this.#binary(expression, grid);
        return;
      case "aggregation":
        yield await this.#buffering(() =>
          this.#aggregation(expression, grid, this.vector(expression.body, grid)),
        );
        return;
      case "call":
        yield* this.#call(expression, grid);
        return;
      default:
        throw new Error(`${expression.kind} is not an instant vector`);
    }
  }

  /** Evaluates an instant vector and returns all its non-empty series. Their label sets are distinct. */
  collect(expression: Expression, grid: Grid): Promise<SteppedSeries[]> {
    return gather(this.vector(expression, grid), this.#context.budget);
  }

  /** Like {@link collect}, but returns the partial results of an aggregation. */
  partial(expression: Expression, grid: Grid): Promise<SteppedSeries[]> {
    const isSum = expression.kind === "aggregation" && ["avg", "sum"].includes(expression.operator);
    return isSum && combinerOf(expression) !== undefined
      ? this.#aggregation(expression, grid, this.vector(expression.body, grid), partialSums)
      : this.collect(expression, grid);
  }

  /** Combines the results of {@link partial}. */
  async *#combined(expression: Expression, grid: Grid, parts: PartResult): Batches {
    const combiner = combinerOf(expression);
    // The order decides ties and the rounding of later sums, so it must not depend on the number of parts.
    const series = await sorted(
      parts.series,
      (a, b) => Labels.compare(a.labels, b.labels),
      this.#context.budget,
    );
    const batches = this.#stepped({ ...parts, series }, grid);
    if (combiner === undefined) yield* batches;
    else yield await this.#buffering(() => this.#aggregation(combiner, grid, batches));
  }

  /** Runs an operator that buffers series, and then releases the memory of all but its result. */
  async #buffering(operator: () => Promise<SteppedSeries[]>): Promise<SteppedSeries[]> {
    const { budget } = this.#context;
    const before = budget.heldBytes;
    const result = await operator();
    budget.release(budget.heldBytes - before - bytesOf(result));
    return result;
  }

  /** Evaluates a scalar and returns its value at each step. */
  async scalar(expression: Expression, grid: Grid): Promise<Float64Array> {
    this.#context.budget.takeSamples(grid.count);
    this.#context.budget.hold(8 * grid.count);
    const numbers = new Float64Array(grid.count);
    switch (expression.kind) {
      case "number":
        return numbers.fill(expression.value);
      case "parentheses":
        return await this.scalar(expression.body, grid);
      case "unary": {
        const values = await this.scalar(expression.body, grid);
        return expression.operator === "-" ? values.map((value) => -value) : values;
      }
      case "binary": {
        const combine = valueOperator(expression);
        const left = await this.scalar(expression.left, grid);
        const right = await this.scalar(expression.right, grid);
        // Comparisons of scalars give 0 or 1.
        return numbers.map((_, i) => combine(left[i]!, right[i]!)!);
      }
      case "call":
        return await this.#scalarCall(expression, grid, numbers);
      default:
        throw new Error(`${expression.kind} is not a scalar`);
    }
  }

  /**
   * Yields the samples of a range vector, for windows that end at the timestamps of `ends`.
   *
   * @param consumer - the function that is applied to each batch before the next one is requested. The source may then omit the samples
   * that it does not need, and reuse their memory. Without a consumer, the caller gets all samples and may keep them.
   */
  async *samples(
    expression: MatrixSelector | Subquery,
    ends: Grid,
    consumer?: RangeFunction,
  ): AsyncGenerator<readonly SeriesSamples[]> {
    const { source, budget, subqueryStepMs } = this.#context;
    if (expression.kind === "matrixSelector") {
      const { selector, rangeMs } = expression;
      const reduction = consumer?.keep && reductionFor(consumer.keep, ends, rangeMs);
      const request = { ...requestFor(selector.matchers, ends, rangeMs), reduction, warn: this.#warn };
      yield* readSeries(consumer === undefined ? source : lenderOf(source), request, budget);
      return;
    }
    const grid = subqueryGrid(expression, ends, subqueryStepMs);
    if (grid === undefined) return;
    // The steps of a series are evaluated without yielding, so a grid that is too large even for one series fails here.
    budget.hold(16 * grid.count);
    budget.release(16 * grid.count);
    for await (const batch of this.vector(expression.body, grid)) {
      const copyBytes = 16 * batch.length * grid.count;
      budget.hold(copyBytes);
      const copies = batch.filter(hasValues).map((series) => samplesOf(series, grid, budget));
      yield copies;
      budget.release(copies.reduce((bytes, { histograms }) => bytes + runBytes(histograms), copyBytes));
      recycle(batch, budget);
      if (budget.shouldYield(batch.length * grid.count)) await budget.yield();
    }
  }

  /** Returns the end of a range vector's window for each step of a grid, after applying `offset` and `@`. */
  windowEnds(expression: MatrixSelector | Subquery, grid: Grid): Grid {
    const shift = expression.kind === "matrixSelector" ? expression.selector : expression;
    return shiftedGrid(grid, shift, this.#context.query);
  }

  async *#select(selector: VectorSelector, grid: Grid, selectorOptions: SelectorOptions = {}): Batches {
    const { source, budget, query, lookBackMs: backMs } = this.#context;
    const instants = shiftedGrid(grid, selector, query);
    const isInstant = instants.startMs === endOf(instants);
    const isTotalsOnly = this.#totalsOnly.has(selector.start);
    // Queries of totals warn about counter resets, which only the sample before the last can show.
    const lastOnly = isInstant && !isTotalsOnly;
    // Only the last sample before each step is needed, so the windows are one step long. Its timestamp is checked against
    // the lookback later.
    const ends = isInstant ? undefined : reductionFor("ends", instants, instants.stepMs);
    const reduction = ends && { ...ends, isLastOnly: true };
    const request = {
      ...requestFor(selector.matchers, instants, backMs),
      lastOnly,
      reduction,
      warn: this.#warn,
    };
    const options = { ...selectorOptions, backMs, budget, isTotalsOnly };
    for await (const batch of readSeries(lenderOf(source), request, budget)) {
      const results: SteppedSeries[] = [];
      for (const series of batch) {
        if (series.histograms !== undefined) {
          yield [await lastMixedValues(series, instants, options)];
          continue;
        }
        const result = lastValues(series, instants, options);
        if (result !== undefined) results.push(result);
        if (budget.shouldYield(series.values.length + instants.count)) await budget.yield();
      }
      yield results;
    }
  }

  /** Drops the metric name from each series, and merges series whose labels become equal. */
  async *#nameless(expression: Expression, batches: Batches): Batches {
    if (staysApartWithoutName(expression)) {
      for await (const batch of batches) {
        for (const series of batch) series.labels = series.labels.nameless;
        yield batch;
      }
      return;
    }
    const all = await gather(batches, this.#context.budget);
    for (const series of all) series.labels = series.labels.nameless;
    yield await joinEqual(all, this.#context.budget);
  }

  /** Maps each value and drops the metric name. */
  #changed(expression: Expression, grid: Grid, change: Change): Batches {
    return this.#nameless(expression, this.#mapped(expression, grid, change));
  }

  async *#mapped(expression: Expression, grid: Grid, { ofFloat, ofAny }: Change): Batches {
    const { budget } = this.#context;
    for await (const batch of this.vector(expression, grid)) {
      for (const series of batch) {
        const work = workOf(series);
        if (ofAny === undefined) dropHistograms(series, budget);
        if (ofFloat !== undefined && series.histograms === undefined) mapFloats(series, ofFloat);
        else mapValues(series, ofAny!, budget);
        if (budget.shouldYield(work)) await budget.yield();
      }
      yield batch;
    }
  }

  async *#binary(binary: Binary, grid: Grid): Batches {
    const { operator, left, right, matching } = binary;
    const limits = { count: grid.count, budget: this.#context.budget };
    const scalarSide = [left, right].find((side) => typeOf(side) === "scalar");
    if (scalarSide !== undefined) {
      yield* this.#withScalar(binary, scalarSide === left, await this.scalar(scalarSide, grid), grid);
      return;
    }
    yield await this.#buffering(async () => {
      const sides = {
        left: await this.collect(left, grid),
        right: await this.collect(right, grid),
        isPart: this.#context.part !== undefined,
      };
      return isSetOperator(operator)
        ? await combineSets(operator, sides, matching, limits)
        : await matchVectors(binary, sides, limits, this.#notes(binary));
    });
  }

  /** Applies an operator to a vector and a scalar. `isLeft` gives the side of the scalar. */
  #withScalar(binary: Binary, isLeft: boolean, scalars: Float64Array, grid: Grid): Batches {
    const { operator, returnsBool, trims } = binary;
    const vector = isLeft ? binary.right : binary.left;
    const isFilter = isComparison(operator) && !returnsBool && !trims;
    const combineMixed = mixedOperator(binary, this.#notes(binary));
    const ofAny = (value: Value, i: number): Value | undefined => {
      const result = isLeft ? combineMixed(scalars[i]!, value) : combineMixed(value, scalars[i]!);
      // A filtering comparison keeps the vector's value, whichever side the vector is on.
      return isFilter && result !== undefined ? value : result;
    };
    if (trims) return this.#mapped(vector, grid, { ofAny });
    const combine = valueOperator(binary);
    // A separate function lets V8 compile this one for numbers alone.
    const ofFloat = (value: number, i: number): number | undefined => {
      const result = isLeft ? combine(scalars[i]!, value) : combine(value, scalars[i]!);
      return isFilter && result !== undefined ? value : result;
    };
    if (!isFilter) return this.#changed(vector, grid, { ofFloat, ofAny });
    if (vector.kind !== "vectorSelector" || this.#context.divisions.has(vector))
      return this.#mapped(vector, grid, { ofFloat, ofAny });
    return this.#select(vector, grid, {
      passes: (value, i) => ofFloat(value, i) !== undefined,
      passesMixed: (value, i) => ofAny(value, i) !== undefined,
    });
  }

  #notes(about: Expression): HistogramNotes {
    return new HistogramNotes(this.#context.annotations, about);
  }

  async #aggregation(
    aggregation: Aggregation,
    grid: Grid,
    batches: Batches,
    fold = aggregate,
  ): Promise<SteppedSeries[]> {
    const { budget } = this.#context;
    const { operator, body, parameter } = aggregation;
    let label = "";
    let numbers = new Float64Array(0);
    if (operator === "count_values") label = textOf(parameter!);
    else if (parameter !== undefined) {
      numbers = Float64Array.from(await this.scalar(parameter, grid));
      if (operator === "quantile") this.#checkQuantiles(numbers, parameter);
      else numbers.forEach(sizeOf);
    }
    const notes = this.#notes(operator === "topk" || operator === "bottomk" ? aggregation : body);
    const context = { count: grid.count, budget, parameter: numbers, label, notes, weights: this.weights };
    return await fold(aggregation, batches, context);
  }

  #checkQuantiles(shares: Float64Array, about: Expression): void {
    const wrong = shares.find((share) => !(share >= 0 && share <= 1));
    if (wrong === undefined) return;
    this.#context.annotations.warn(`quantile value should be between 0 and 1, got ${wrong}`, about);
  }

  async *#call(call: Call, grid: Grid): Batches {
    const { name } = call;
    const [first, ...others] = call.arguments;
    const ofWindow = windowFunctions.get(name);
    if (ofWindow !== undefined) {
      yield* this.#windowCall(call, grid);
      return;
    }
    const ofValue = valueFunctions.get(name) ?? calendarFunctions.get(name);
    if (ofValue !== undefined) {
      if (first !== undefined) yield* this.#changed(first, grid, { ofFloat: ofValue });
      else yield [this.#constant(grid, (i) => ofValue(instantAt(grid, i) / 1_000))];
      return;
    }
    const withScalars = scalarFunctions.get(name);
    if (withScalars !== undefined) {
      const scalars = await this.#scalars(others, grid);
      yield* this.#changed(first!, grid, {
        ofFloat: (value, i) => withScalars(value, ...scalars.map((numbers) => numbers[i]!)),
      });
      return;
    }
    const ofNative = nativeFunctions.get(name);
    if (ofNative !== undefined) {
      if (!ofNative.needsBuckets)
        for (const selector of selectorsOfTotals(first!)) this.#totalsOnly.add(selector.start);
      yield* this.#changed(first!, grid, {
        ofAny: (value) => (typeof value === "number" ? undefined : ofNative.apply(value)),
      });
      return;
    }
    yield* this.#otherCall(call, grid);
  }

  async *#otherCall(call: Call, grid: Grid): Batches {
    const { name } = call;
    const [first, ...others] = call.arguments as [Expression, ...Expression[]];
    switch (name) {
      case "absent":
      case "absent_over_time":
        yield await this.#absent(first, grid);
        return;
      case "histogram_quantile":
      case "histogram_quantiles":
      case "histogram_fraction":
        yield await this.#buffering(() => this.#histogram(call, grid));
        return;
      case "label_join":
      case "label_replace": {
        const relabel = (name === "label_join" ? labelJoin : labelReplace)(others.map(textOf));
        const series = await this.collect(first, grid);
        const { budget } = this.#context;
        for (const one of series) {
          const before = one.labels.byteSize;
          one.labels = relabel(one.labels);
          const { byteSize } = one.labels;
          const addedBytes = Math.max(0, byteSize - before);
          budget.hold(addedBytes);
          one.bytes += addedBytes;
          if (budget.shouldYield(byteSize)) await budget.yield();
        }
        yield await joinEqual(series, budget);
        return;
      }
      case "sort":
      case "sort_desc":
      case "sort_by_label":
      case "sort_by_label_desc":
        yield await this.#sorted(call, grid);
        return;
      case "timestamp": {
        const argument = unwrapped(first);
        const seconds = (_: Value, i: number): number => instantAt(grid, i) / 1_000;
        if (argument.kind === "vectorSelector")
          yield* this.#nameless(argument, this.#select(argument, grid, { isTimestamp: true }));
        else yield* this.#changed(first, grid, { ofFloat: seconds, ofAny: seconds });
        return;
      }
      case "vector": {
        const numbers = await this.scalar(first, grid);
        yield [this.#constant(grid, (i) => numbers[i]!)];
        return;
      }
      default:
        throw new Error(`${name}() has a signature but no implementation`);
    }
  }

  /** Returns a single series without labels, with the value `valueOfStep(i)` at step i. */
  #constant(grid: Grid, valueOfStep: (index: number) => number): SteppedSeries {
    const series = emptySeries(Labels.empty, grid.count, this.#context.budget);
    for (let i = 0; i < grid.count; i++) put(series, i, valueOfStep(i));
    return series;
  }

  async #scalars(expressions: readonly Expression[], grid: Grid): Promise<Float64Array[]> {
    const all: Float64Array[] = [];
    for (const expression of expressions) all.push(await this.scalar(expression, grid));
    return all;
  }

  /** Puts values that were computed elsewhere on the steps of a grid. */
  async *#stepped({ series, samplesUsed, warnings, infos }: Delegated, grid: Grid): Batches {
    const { budget, annotations } = this.#context;
    annotations.adopt(warnings, infos);
    // `emptySeries` counts the values of the result again.
    budget.takeSamples(samplesUsed - series.length * grid.count);
    const batch: SteppedSeries[] = [];
    for (const { labels, timestampsMs, values, skipped, histograms } of series) {
      const result = emptySeries(labels, grid.count, budget);
      putSamples(result, grid, timestampsMs, values);
      if (histograms !== undefined)
        for (const { timestampMs, histogram } of histogramSamples(histograms))
          putValue(result, stepAt(grid, timestampMs), histogram, budget);
      if (skipped !== undefined) {
        const weights = budget.arrays.floats(grid.count);
        for (let step = 0, i = 0; i < skipped.length && step < grid.count; step++)
          if (result.present[step] === 1) weights[step] = skipped[i++]! + 1;
        this.weights.set(result, weights);
      }
      batch.push(result);
      if (!budget.shouldYield(workPerSeries + workOf(result))) continue;
      yield batch.splice(0);
      await budget.yield();
    }
    yield batch;
  }

  async *#windowCall(call: Call, grid: Grid): Batches {
    const { name, arguments: all } = call;
    const { budget, delegate, query } = this.#context;
    const matrix = rangeVectorOf(all.find((argument) => typeOf(argument) === "matrix")!);
    const others = all.filter((argument) => typeOf(argument) === "scalar");
    const parameters = await this.#scalars(others, grid);
    if (name === "quantile_over_time") this.#checkQuantiles(parameters[0]!, others[0]!);
    const ends = this.windowEnds(matrix, grid);
    const windows = {
      grid,
      ends,
      rangeMs: matrix.rangeMs,
      parameters,
      ofHistograms: histogramWindowFunctions.get(name),
      isTotalsOnly: matrix.kind === "matrixSelector" && this.#totalsOnly.has(matrix.selector.start),
      notes: this.#notes(all[0]!),
    };
    const ofWindow = windowFunctions.get(name)!;
    // The call that `absent_over_time` makes up has no position in the query. Its labels are unused, so they may collide.
    const isWritten = call.end > call.start;
    const delegated =
      delegate !== undefined && grid === query && isWritten ? await delegate(call) : undefined;
    const results = delegated
      ? this.#stepped(delegated, grid)
      : applyToWindows(ofWindow, this.samples(matrix, ends, ofWindow), windows, budget);
    yield* functionsWithNames.has(name) || !isWritten ? results : this.#nameless(matrix, results);
  }

  /**
   * Evaluates `absent` and `absent_over_time`: 1 at the steps without any series, labelled from the selector's equality
   * matchers.
   */
  async #absent(argument: Expression, grid: Grid): Promise<SteppedSeries[]> {
    const of = unwrapped(argument);
    const batches =
      of.kind === "matrixSelector" || of.kind === "subquery"
        ? this.#windowCall(
            { kind: "call", start: 0, end: 0, name: "present_over_time", arguments: [of] },
            grid,
          )
        : this.vector(of, grid);
    const result = this.#constant(grid, () => 1);
    for await (const batch of batches) {
      for (const { present } of batch) {
        for (let i = 0; i < grid.count; i++) if (present[i] === 1) result.present[i] = 0;
      }
      recycle(batch, this.#context.budget);
    }
    const selector = of.kind === "matrixSelector" ? of.selector : of;
    if (selector.kind === "vectorSelector") result.labels = equalityLabels(selector);
    return [result];
  }

  async #histogram({ name, arguments: all }: Call, grid: Grid): Promise<SteppedSeries[]> {
    const { budget, annotations } = this.#context;
    const about = all.find((argument) => typeOf(argument) === "vector")!;
    const numbers = all.filter((argument) => typeOf(argument) === "scalar");
    const scalars = await this.#scalars(numbers, grid);
    const label = name === "histogram_quantiles" ? textOf(all[1]!) : undefined;
    const isFraction = name === "histogram_fraction";
    if (!isFraction) for (const [i, shares] of scalars.entries()) this.#checkQuantiles(shares, numbers[i]!);
    const estimates = isFraction
      ? [fractionEstimate(scalars[0]!, scalars[1]!)]
      : scalars.map((shares) => quantileEstimate(shares, label));
    return await estimateAll(this.vector(about, grid), estimates, {
      count: grid.count,
      budget,
      annotations,
      about,
    });
  }

  async #sorted(call: Call, grid: Grid): Promise<SteppedSeries[]> {
    const { name } = call;
    const [first, ...others] = call.arguments as [Expression, ...Expression[]];
    const { budget } = this.#context;
    const isByLabel = name.startsWith("sort_by_label");
    const all = await this.collect(first, grid);
    const series = isByLabel ? all : all.filter((one) => !dropHistograms(one, budget) || hasValues(one));
    if (this.#context.query.count > 1) {
      const reason = "sort is ineffective for range queries since results are always ordered by labels";
      this.#context.annotations.warn(reason, call);
      return series;
    }
    const isDescending = name.endsWith("_desc");
    return isByLabel
      ? await sortByLabels(series, others.map(textOf), isDescending, budget)
      : await sortByValue(series, isDescending, budget);
  }

  async #scalarCall(
    { name, arguments: all }: Call,
    grid: Grid,
    numbers: Float64Array,
  ): Promise<Float64Array> {
    const { query } = this.#context;
    switch (name) {
      case "end":
        return numbers.fill(query.requestedEndMs / 1_000);
      case "pi":
        return numbers.fill(Math.PI);
      case "range":
        return numbers.fill((query.requestedEndMs - query.startMs) / 1_000);
      case "scalar":
        return await this.#only(all[0]!, grid, numbers);
      case "start":
        return numbers.fill(query.startMs / 1_000);
      case "step":
        return numbers.fill(query.stepMs / 1_000);
      case "time":
        return numbers.map((_, i) => instantAt(grid, i) / 1_000);
      default:
        throw new Error(`${name}() has a signature but no implementation`);
    }
  }

  /** Evaluates `scalar()`: the value of the vector's only float at each step, or NaN where it has none or several. */
  async #only(expression: Expression, grid: Grid, numbers: Float64Array): Promise<Float64Array> {
    const counts = new Float64Array(grid.count);
    for await (const batch of this.vector(expression, grid)) {
      for (const series of batch) {
        dropHistograms(series, this.#context.budget);
        const { values, present } = series;
        for (let i = 0; i < grid.count; i++) {
          if (present[i] === 0) continue;
          counts[i]!++;
          numbers[i] = values[i]!;
        }
      }
      recycle(batch, this.#context.budget);
    }
    return numbers.map((value, i) => (counts[i] === 1 ? value : Number.NaN));
  }
}

function mapFloats(
  { values, present, firstStep }: SteppedSeries,
  change: NonNullable<Change["ofFloat"]>,
): void {
  for (let i = firstStep | 0, length = present.length | 0; i < length; i++) {
    if (present[i] === 0) continue;
    const value = change(values[i]!, i);
    if (value === undefined) present[i] = 0;
    else values[i] = value;
  }
}

function mapValues(series: SteppedSeries, change: NonNullable<Change["ofAny"]>, budget: Budget): void {
  for (let i = series.firstStep; i < series.present.length; i++)
    if (series.present[i] === 1) putValue(series, i, change(valueAt(series, i), i), budget);
}

function rangeVectorOf(expression: Expression): MatrixSelector | Subquery {
  const inner = unwrapped(expression);
  if (inner.kind === "matrixSelector" || inner.kind === "subquery") return inner;
  throw new Error(`${inner.kind} is not a range vector`);
}

function textOf(expression: Expression): string {
  const inner = unwrapped(expression);
  if (inner.kind === "string") return inner.value;
  throw new Error(`${inner.kind} is not a string`);
}

function samplesOf(series: SteppedSeries, grid: Grid, budget: Budget): SeriesSamples {
  const histograms = takeRuns(series, grid, budget);
  const { labels, values, present } = series;
  const kept = present.reduce((count, one) => count + one, 0);
  const samples = { labels, timestampsMs: new Float64Array(kept), values: new Float64Array(kept) };
  for (let i = 0, next = 0; i < grid.count; i++) {
    if (present[i] === 0) continue;
    samples.timestampsMs[next] = instantAt(grid, i);
    samples.values[next++] = values[i]!;
  }
  return histograms === undefined ? samples : { ...samples, histograms };
}

/** Returns the labels whose only matcher in the selector is an equality, except `__name__`. */
function equalityLabels({ matchers }: VectorSelector): Labels {
  const named = Map.groupBy(
    matchers.filter(({ label }) => label !== "__name__"),
    ({ label }) => label,
  );
  return Labels.from(
    [...named].flatMap(([label, [matcher, ...others]]) =>
      matcher!.type === "=" && others.length === 0 ? [[label, matcher!.value] as const] : [],
    ),
  );
}
