/**
 * Divides the evaluation of a query among threads or machines. Each of them has some of the series, and all series with the same
 * `instance` label are in one place. An expression that never combines series of different instances can then be evaluated in
 * parts, and so can most aggregations of such an expression.
 */
import type { SelectRequest, SeriesSamples, SeriesSource } from "../source.ts";
import { typeOf } from "../syntax/check-types.ts";
import type { Aggregation, AggregationOperator, Expression, Span } from "../syntax/expression.ts";
import type { Grid, QueryRange } from "./grid.ts";

/** Describes an expression of a query, with all that is needed to evaluate it elsewhere. It survives a structured clone. */
export interface QueryPart {
  /** The whole query, so that annotations keep their positions, and `start()` and `step()` their values. */
  readonly query: string;
  /** The timestamp of an instant query, or the steps of a range query. */
  readonly at: number | QueryRange;
  readonly lookBackMs: number;
  readonly subqueryStepMs: number;
  readonly expression: Span;
  /** The steps of the expression. Within a subquery, they differ from those of the query. */
  readonly grid: Grid;
  /** The start positions of the selectors of whose histograms the query needs only counts and sums. */
  readonly totalsOnly: readonly number[];
}

/** The result of a part for some instances. */
export interface PartResult {
  /** For an aggregation, these are its partial results. A value of `avg` is the sum of `skipped` + 1 terms. */
  readonly series: readonly SeriesSamples[];
  readonly warnings: readonly string[];
  readonly infos: readonly string[];
  readonly samplesUsed: number;
}

/**
 * Runs `queryPart` for all instances, and concatenates the results in a repeatable order.
 *
 * @param reads - what the part selects
 * @returns undefined if the caller has to evaluate the expression itself
 */
export type Divide = (part: QueryPart, reads: readonly SelectRequest[]) => Promise<PartResult | undefined>;

/** A source that can evaluate expressions where their series are. */
export interface DividedSource extends SeriesSource {
  readonly divide?: Divide | undefined;
  /** How many parts are requested before the evaluator needs them. Default 0. */
  readonly partsAhead?: number | undefined;
}

/** Concatenates the results of a part for disjoint instances. */
export function joinPartResults(results: readonly PartResult[]): PartResult {
  return {
    series: results.flatMap(({ series }) => series),
    warnings: [...new Set(results.flatMap(({ warnings }) => warnings))],
    infos: [...new Set(results.flatMap(({ infos }) => infos))],
    samplesUsed: results.reduce((sum, { samplesUsed }) => sum + samplesUsed, 0),
  };
}

/** For each aggregation that has partial results, the one that combines them. */
const combiners: Readonly<Partial<Record<AggregationOperator, AggregationOperator>>> = {
  avg: "avg",
  bottomk: "bottomk",
  count: "sum",
  group: "group",
  limitk: "limitk",
  max: "max",
  min: "min",
  sum: "sum",
  topk: "topk",
};

/** These functions look at all series at once, order them, or may change their `instance`. */
const functionsOfAll = /^(?:absent|sort|label_|histogram_quantiles$|scalar$|vector$)/;
/** These aggregations order their results, or may change their `instance`. */
const aggregationsOfAll: ReadonlySet<string> = new Set(["bottomk", "count_values", "limitk", "topk"]);

/** Lists the largest instant vectors in an expression that can be evaluated in parts. */
export function divisibleExpressions(expression: Expression): Expression[] {
  return isDivisible(expression) ? [expression] : operandsOf(expression).flatMap(divisibleExpressions);
}

export function isDivisible(expression: Expression): boolean {
  const isVector = expression.kind !== "parentheses" && typeOf(expression) === "vector";
  return isVector && (isPerInstance(expression) || combinerOf(expression) !== undefined);
}

/** Returns the aggregation that combines the partial results of an expression, if it has any. */
export function combinerOf(expression: Expression): Aggregation | undefined {
  if (expression.kind !== "aggregation" || keepsInstances(expression)) return undefined;
  const operator = combiners[expression.operator];
  return operator !== undefined && hasOperandsPerInstance(expression)
    ? { ...expression, operator }
    : undefined;
}

/** Without this cache, a long chain of operators would take cubic time. */
const perInstance = new WeakMap<Expression, boolean>();

/** Whether each resulting series depends only on the selected series that have its `instance`. */
function isPerInstance(expression: Expression): boolean {
  const result =
    perInstance.get(expression) ??
    (isSelector(expression) || (keepsInstances(expression) && hasOperandsPerInstance(expression)));
  perInstance.set(expression, result);
  return result;
}

function hasOperandsPerInstance(expression: Expression): boolean {
  const operands = operandsOf(expression);
  const hasSeries = (operand: Expression): boolean => ["vector", "matrix"].includes(typeOf(operand));
  return (
    operands.some(hasSeries) &&
    operands.every((operand) => (hasSeries(operand) ? isPerInstance(operand) : !hasSelector(operand)))
  );
}

/** Whether the operation at the root of an expression keeps the label `instance`, and combines only series that agree in it. */
function keepsInstances(expression: Expression): boolean {
  switch (expression.kind) {
    case "aggregation": {
      const { operator, grouping } = expression;
      if (grouping === undefined || aggregationsOfAll.has(operator)) return false;
      return grouping.labels.includes("instance") !== grouping.without;
    }
    case "binary": {
      const { matching } = expression;
      return matching === undefined || matching.labels.includes("instance") === matching.on;
    }
    case "call":
      return !functionsOfAll.test(expression.name);
    default:
      return true;
  }
}

function isSelector({ kind }: Expression): boolean {
  return kind === "vectorSelector" || kind === "matrixSelector";
}

function hasSelector(expression: Expression): boolean {
  return isSelector(expression) || operandsOf(expression).some(hasSelector);
}

/** Lists the direct subexpressions of an expression. */
export function operandsOf(expression: Expression): readonly Expression[] {
  switch (expression.kind) {
    case "parentheses":
    case "subquery":
    case "unary":
      return [expression.body];
    case "aggregation":
      return expression.parameter === undefined ? [expression.body] : [expression.parameter, expression.body];
    case "binary":
      return [expression.left, expression.right];
    case "call":
      return expression.arguments;
    default:
      return [];
  }
}
