import type { Expression, TimeShift } from "../syntax/expression.ts";
import { lookBackMs as defaultLookBackMs } from "../window/window.ts";

/** Functions whose values or warnings depend on the range of the query. */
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
 * Returns a query's reach: how far before a step, in milliseconds, the samples that determine its value can lie. If the
 * reach is defined, the value at a step does not depend on the range of the query, so it can be cached. It is undefined if
 * the query depends on later samples, on a fixed time (`@`) or on its own range.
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
