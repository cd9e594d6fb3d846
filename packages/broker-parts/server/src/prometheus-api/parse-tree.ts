import type { Expression, LabelMatcher } from "@mon/promql";
import type { Matching, TimeShift } from "@mon/promql/internal";
import { operatorText } from "@mon/promql/internal";

/** A syntax tree as Prometheus's `parse_query` answers it. */
export type ParseTree = Readonly<Record<string, unknown>>;

/**
 * Converts an expression to its tree.
 *
 * @param isVector - whether an operand is an instant vector. Vector matching applies only if both operands are
 */
export function parseTree(expression: Expression, isVector: (expression: Expression) => boolean): ParseTree {
  const tree = (part: Expression): ParseTree => parseTree(part, isVector);
  switch (expression.kind) {
    case "number":
      return { type: "numberLiteral", val: String(expression.value).replace("Infinity", "+Inf") };
    case "string":
      return { type: "stringLiteral", val: expression.value };
    case "vectorSelector":
      return { type: "vectorSelector", ...selectorFields(expression) };
    case "matrixSelector":
      return { type: "matrixSelector", range: expression.rangeMs, ...selectorFields(expression.selector) };
    case "subquery": {
      const { body, rangeMs, stepMs = 0 } = expression;
      return { type: "subquery", expr: tree(body), range: rangeMs, step: stepMs, ...shiftFields(expression) };
    }
    case "parentheses":
      return { type: "parenExpr", expr: tree(expression.body) };
    case "unary":
      return { type: "unaryExpr", op: expression.operator, expr: tree(expression.body) };
    case "binary": {
      const { operator, left, right, returnsBool, matching } = expression;
      return {
        type: "binaryExpr",
        op: operatorText(expression),
        lhs: tree(left),
        rhs: tree(right),
        matching: isVector(left) && isVector(right) ? matchingFields(operator, matching) : null,
        bool: returnsBool,
      };
    }
    case "aggregation": {
      const { operator, body, parameter, grouping } = expression;
      return {
        type: "aggregation",
        op: operator,
        expr: tree(body),
        param: parameter === undefined ? null : tree(parameter),
        grouping: grouping?.labels ?? [],
        without: grouping?.without ?? false,
      };
    }
    case "call":
      return { type: "call", func: { name: expression.name }, args: expression.arguments.map(tree) };
  }
}

function selectorFields({
  name = "",
  matchers,
  ...shift
}: TimeShift & { readonly name: string | undefined; readonly matchers: readonly LabelMatcher[] }): ParseTree {
  return {
    name,
    matchers: matchers.map(({ label, type, value }) => ({ name: label, type, value })),
    ...shiftFields(shift),
  };
}

function shiftFields({ offsetMs, at }: TimeShift): ParseTree {
  return {
    offset: offsetMs,
    timestamp: typeof at === "number" ? at : null,
    startOrEnd: typeof at === "string" ? at : null,
  };
}

function matchingFields(operator: string, matching: Matching | undefined): ParseTree {
  const { on = false, labels = [], many, include = [] } = matching ?? {};
  const isSet = ["and", "or", "unless"].includes(operator);
  const card = isSet
    ? "many-to-many"
    : many === undefined
      ? "one-to-one"
      : many === "left"
        ? "many-to-one"
        : "one-to-many";
  return { card, labels, on, include };
}
