import type { ArithmeticOperator, Binary, ComparisonOperator } from "../syntax/expression.ts";
import { isComparison } from "../syntax/expression-kind.ts";

/** The implementation of each arithmetic operator. */
const arithmetic: Readonly<Record<ArithmeticOperator, (left: number, right: number) => number>> = {
  "+": (left, right) => left + right,
  "-": (left, right) => left - right,
  "*": (left, right) => left * right,
  "/": (left, right) => left / right,
  "%": (left, right) => left % right,
  "^": power,
  atan2: Math.atan2,
};

/** The implementation of each comparison operator. */
const comparison: Readonly<Record<ComparisonOperator, (left: number, right: number) => boolean>> = {
  "==": (left, right) => left === right,
  "!=": (left, right) => left !== right,
  "<": (left, right) => left < right,
  "<=": (left, right) => left <= right,
  ">": (left, right) => left > right,
  ">=": (left, right) => left >= right,
};

/**
 * Exponentiation as in IEEE 754, where 1 to any power and −1 to an infinite power are 1. JavaScript can return NaN for
 * these.
 */
function power(base: number, exponent: number): number {
  if (base === 1 || (base === -1 && Math.abs(exponent) === Number.POSITIVE_INFINITY)) return 1;
  return base ** exponent;
}

/** Returns the function that applies an operator to two values. It returns undefined when a comparison filters them out. */
export function valueOperator({
  operator,
  returnsBool,
}: Pick<Binary, "operator" | "returnsBool">): (left: number, right: number) => number | undefined {
  if (!isComparison(operator)) return arithmetic[operator as keyof typeof arithmetic];
  const holds = comparison[operator];
  return returnsBool
    ? (left, right) => (holds(left, right) ? 1 : 0)
    : (left, right) => (holds(left, right) ? left : undefined);
}
