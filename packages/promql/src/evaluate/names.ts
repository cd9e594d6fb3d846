import type { Expression } from "../syntax/expression.ts";
import { isComparison, isSetOperator } from "../syntax/expression-kind.ts";

/** Functions whose results may keep the metric name. */
export const functionsWithNames: ReadonlySet<string> = new Set([
  "first_over_time",
  "label_join",
  "label_replace",
  "last_over_time",
  "sort",
  "sort_by_label",
  "sort_by_label_desc",
  "sort_desc",
]);

const aggregationsWithNames: ReadonlySet<string> = new Set(["bottomk", "count_values", "limitk", "topk"]);

/**
 * Returns whether the expression alone guarantees that its series stay distinct when the metric name is dropped, because
 * they all have the same name or none. Such series can be streamed, instead of being buffered to find duplicates.
 */
export function staysApartWithoutName(expression: Expression): boolean {
  switch (expression.kind) {
    case "vectorSelector":
      return expression.matchers.some(({ label, type }) => label === "__name__" && type === "=");
    case "matrixSelector":
      return staysApartWithoutName(expression.selector);
    case "subquery":
    case "parentheses":
      return staysApartWithoutName(expression.body);
    case "unary":
      return expression.operator === "-" || staysApartWithoutName(expression.body);
    case "binary":
      return !isComparison(expression.operator) && !isSetOperator(expression.operator);
    case "aggregation": {
      const { operator, grouping } = expression;
      if (aggregationsWithNames.has(operator)) return false;
      return grouping === undefined || grouping.without || !grouping.labels.includes("__name__");
    }
    case "call":
      return !functionsWithNames.has(expression.name);
    default:
      return false;
  }
}
