/** Requests the parts of a divided query ahead of the evaluator, so that they do not wait for each other's round trips. */
import type { Expression } from "../syntax/expression.ts";
import { type Divide, isDivisible, operandsOf, type PartResult, type QueryPart } from "./division.ts";
import { type Grid, type QueryGrid, shiftedGrid, subqueryGrid } from "./grid.ts";
import { nativeFunctions, selectorsOfTotals } from "./histogram-functions.ts";
import { readsOf } from "./selector-reads.ts";

/** Returns the result of a part, or undefined if the caller has to evaluate the expression itself. */
export type Division = () => Promise<PartResult | undefined>;

/** What all parts of a query have in common. */
interface WholeQuery extends Pick<QueryPart, "query" | "at" | "lookBackMs" | "subqueryStepMs"> {
  readonly grid: QueryGrid;
}

interface FoundPart extends Pick<QueryPart, "grid" | "totalsOnly"> {
  readonly expression: Expression;
}

/**
 * Returns the expressions of a query that can be evaluated in parts, each with the function that gets its result.
 *
 * @param ahead - how many of the following parts are requested together with the one that is needed
 */
export function divisionsOf(
  root: Expression,
  whole: WholeQuery,
  divide: Divide,
  ahead: number,
): Map<Expression, Division> {
  const found = [...partsIn({ expression: root, grid: whole.grid, totalsOnly: [] }, whole)];
  const context = { ...whole, query: whole.grid };
  const requested = new Map<FoundPart, ReturnType<Division>>();
  const taken = new Set<FoundPart>();
  const request = ({ expression, grid, totalsOnly }: FoundPart): ReturnType<Division> => {
    const { start, end } = expression;
    const reads = Array.from(readsOf(expression, grid, context), (read) => read.request);
    const result = divide({ ...whole, expression: { start, end }, grid, totalsOnly }, reads);
    // The query may fail before it needs this part.
    result.catch(() => {});
    return result;
  };
  const take = (index: number): ReturnType<Division> => {
    const part = found[index]!;
    const result = requested.get(part) ?? request(part);
    requested.delete(part);
    taken.add(part);
    for (const next of found.slice(index + 1, index + 1 + ahead))
      if (!requested.has(next) && !taken.has(next)) requested.set(next, request(next));
    return result;
  };
  return new Map(found.map(({ expression }, index) => [expression, () => take(index)]));
}

/** Lists the parts in an expression, from left to right. */
function* partsIn(outer: FoundPart, whole: WholeQuery): Generator<FoundPart> {
  const { expression } = outer;
  if (isDivisible(expression)) return yield outer;
  const grid = gridWithin(expression, outer.grid, whole);
  if (grid === undefined) return;
  const totalsOnly = [...outer.totalsOnly];
  if (expression.kind === "call" && nativeFunctions.get(expression.name)?.needsBuckets === false)
    totalsOnly.push(...selectorsOfTotals(expression.arguments[0]!).map(({ start }) => start));
  for (const operand of operandsOf(expression))
    yield* partsIn({ expression: operand, grid, totalsOnly }, whole);
}

/** Returns the steps of an expression's operands, or undefined for a subquery without steps. */
function gridWithin(expression: Expression, grid: Grid, whole: WholeQuery): Grid | undefined {
  if (expression.kind !== "subquery") return grid;
  return subqueryGrid(expression, shiftedGrid(grid, expression, whole.grid), whole.subqueryStepMs);
}
