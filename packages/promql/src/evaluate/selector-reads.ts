import type { SelectRequest } from "../source.ts";
import type { Expression } from "../syntax/expression.ts";
import { type Grid, type QueryGrid, shiftedGrid, subqueryGrid } from "./grid.ts";
import { requestFor } from "./read.ts";

interface ReadContext {
  readonly query: QueryGrid;
  readonly lookBackMs: number;
  readonly subqueryStepMs: number;
}

/** Lists the selectors of an expression, each with what it reads for the steps of a grid. */
export function* readsOf(
  expression: Expression,
  grid: Grid,
  context: ReadContext,
): Generator<{ readonly selector: Expression; readonly request: SelectRequest }> {
  const { query, lookBackMs, subqueryStepMs } = context;
  switch (expression.kind) {
    case "vectorSelector": {
      const instants = shiftedGrid(grid, expression, query);
      yield { selector: expression, request: requestFor(expression.matchers, instants, lookBackMs) };
      return;
    }
    case "matrixSelector": {
      const { selector, rangeMs } = expression;
      const request = requestFor(selector.matchers, shiftedGrid(grid, selector, query), rangeMs);
      yield { selector: expression, request };
      return;
    }
    case "subquery": {
      const inner = subqueryGrid(expression, shiftedGrid(grid, expression, query), subqueryStepMs);
      if (inner !== undefined) yield* readsOf(expression.body, inner, context);
      return;
    }
    case "parentheses":
    case "unary":
      yield* readsOf(expression.body, grid, context);
      return;
    case "binary":
      yield* readsOf(expression.left, grid, context);
      yield* readsOf(expression.right, grid, context);
      return;
    case "aggregation":
      if (expression.parameter !== undefined) yield* readsOf(expression.parameter, grid, context);
      yield* readsOf(expression.body, grid, context);
      return;
    case "call":
      for (const argument of expression.arguments) yield* readsOf(argument, grid, context);
      return;
    default:
  }
}
