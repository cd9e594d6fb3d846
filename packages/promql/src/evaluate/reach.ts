import type { Expression, TimeShift } from "../syntax/expression.ts";
import { lookBackMs as defaultLookBackMs } from "../windows.ts";

/** Functions whose values depend on the query's range, or that have something to say of it. */
const functionsOfRange: ReadonlySet<string> = new Set([
  "end",
  "range",
  "sort",
  "sort_by_label",
  "sort_by_label_desc",
  "sort_desc",
  "start",
  "step",
]);

/**
 * How long before an instant the samples may be that decide a query's values there, in milliseconds. Undefined when others do, too:
 * later ones, or those of a fixed time. With a reach a range query has at each instant what it has there in any other range.
 */
export function reachOf(expression: Expression, lookBackMs: number = defaultLookBackMs): number | undefined {
  switch (expression.kind) {
    case "vectorSelector":
      return shifted(lookBackMs, expression);
    case "matrixSelector":
      return expression.rangeExpression?.usesRange
        ? undefined
        : shifted(expression.rangeMs, expression.selector);
    case "subquery": {
      if (expression.rangeExpression?.usesRange || expression.stepExpression?.usesRange) return undefined;
      const reach = reachOf(expression.body, lookBackMs);
      return reach === undefined ? undefined : shifted(reach + expression.rangeMs, expression);
    }
    case "parentheses":
    case "unary":
      return reachOf(expression.body, lookBackMs);
    case "binary":
      return longest([expression.left, expression.right], lookBackMs);
    case "aggregation": {
      const { parameter, body } = expression;
      return longest(parameter === undefined ? [body] : [parameter, body], lookBackMs);
    }
    case "call":
      return functionsOfRange.has(expression.name) ? undefined : longest(expression.arguments, lookBackMs);
    default:
      return 0;
  }
}

function shifted(reachMs: number, { offsetMs, offsetExpression, at }: TimeShift): number | undefined {
  return at !== undefined || offsetMs < 0 || offsetExpression?.usesRange ? undefined : reachMs + offsetMs;
}

function longest(expressions: readonly Expression[], lookBackMs: number): number | undefined {
  let most = 0;
  for (const expression of expressions) {
    const reach = reachOf(expression, lookBackMs);
    if (reach === undefined) return undefined;
    most = Math.max(most, reach);
  }
  return most;
}
