import type {
  Binary,
  BinaryOperator,
  ComparisonOperator,
  Expression,
  Parentheses,
  SetOperator,
} from "./expression.ts";

/** The expression inside of any parentheses. */
export function unwrapped(expression: Expression): Exclude<Expression, Parentheses> {
  let inner = expression;
  while (inner.kind === "parentheses") inner = inner.body;
  return inner;
}

const comparisons: ReadonlySet<string> = new Set([
  "==",
  "!=",
  "<",
  "<=",
  ">",
  ">=",
] satisfies ComparisonOperator[]);
const setOperators: ReadonlySet<string> = new Set(["and", "or", "unless"] satisfies SetOperator[]);

export function isComparison(operator: BinaryOperator): operator is ComparisonOperator {
  return comparisons.has(operator);
}

export function isSetOperator(operator: BinaryOperator): operator is SetOperator {
  return setOperators.has(operator);
}

/** Returns an operator as it is written in a query. */
export function operatorText({ operator, trims }: Binary): string {
  return trims ? `${operator}/` : operator;
}
