/**
 * Rewrites a query so that its evaluations skip no samples. A selector sees only the last sample before an evaluation, and a function
 * only its range, so both miss what happens between evaluations that are further apart.
 */

import { type Expression, format, parse } from "@mon/promql";
import type { Binary, Call, QueryTimes, VectorSelector } from "@mon/promql/internal";

export interface Widening extends QueryTimes {
  readonly sampleIntervalMs: number;
  readonly lookBackMs: number;
  /** The shortest step of a subquery that is affordable. */
  readonly subqueryStepMs: number;
  /** The minimum and the maximum over time ignore native histograms. */
  readonly hasHistograms: boolean;
  /** Called for a function that still skips samples, because no subquery is affordable. */
  readonly onTooLarge?: () => void;
}

/** How the values of a series within a step are combined. `term` is the mean of a term of a sum, and `last` leaves a selector as it is. */
type Summary = "max" | "min" | "avg" | "term" | "last";

const summaryWithin: Readonly<Record<string, Summary>> = {
  max: "max",
  topk: "max",
  min: "min",
  bottomk: "min",
  avg: "avg",
  quantile: "avg",
  sum: "term",
};
const keepsOrder = /^(?:label_(?:replace|join)|clamp\w*|sort\w*|ceil|floor|round|sqrt|ln|log\d+)$/;
/** Functions whose unit does not depend on the length of their range. */
const takesAnyRange = /^(?:rate|deriv|(?:avg|min|max|present)_over_time)$/;
const arithmetic = /^[-+*/]$/;
const product = /^[*/]$/;

/** Returns a query for the highest values of each step and one for the lowest, or only one if they are the same. */
export function widen(query: string, widening: Widening): string[] {
  const expression = parse(query, widening);
  const queries = (["max", "min"] as const).map((summary) => format(widened(expression, summary, widening)));
  return [...new Set(queries)].map((text) => (text === format(expression) ? query : text));
}

function widened(node: Expression, summary: Summary, widening: Widening): Expression {
  switch (node.kind) {
    case "vectorSelector":
      return widenedSelector(node, summary, widening);
    case "parentheses":
      return { ...node, body: widened(node.body, summary, widening) };
    case "unary":
      return { ...node, body: widened(node.body, scaled(summary, node.operator === "-" ? -1 : 1), widening) };
    case "aggregation": {
      const inner = summary === "last" ? summary : (summaryWithin[node.operator] ?? "last");
      return { ...node, body: widened(node.body, inner, widening) };
    }
    case "binary": {
      const [left, right] = operandSummaries(node, summary);
      return {
        ...node,
        left: widened(node.left, left, widening),
        right: widened(node.right, right, widening),
      };
    }
    case "call":
      return widenedCall(node, summary, widening);
    default:
      return node;
  }
}

/**
 * Two varying operands are averaged, because their extremes may be at different times. Those of a comparison stay, because a mean would
 * change its outcome. So does the "one" side of a match, where a series and its successor would be duplicates.
 */
function operandSummaries(
  { operator, matching, left, right }: Binary,
  summary: Summary,
): readonly [Summary, Summary] {
  if (operator === "or" || summary === "last") return [summary, summary];
  if (operator === "and" || operator === "unless") return [summary, "last"];
  if (!arithmetic.test(operator)) return ["last", "last"];
  const [leftSign, rightSign] = [constantSign(left), constantSign(right)];
  if (!Number.isNaN(rightSign)) return [scaled(summary, product.test(operator) ? rightSign : 1), "last"];
  if (!Number.isNaN(leftSign) && operator !== "/")
    return ["last", scaled(summary, operator === "*" ? leftSign : operator === "-" ? -1 : 1)];
  const mean = summary === "term" ? summary : "avg";
  if (matching === undefined) return [mean, mean];
  return [matching.many === "left" ? mean : "last", matching.many === "right" ? mean : "last"];
}

/** Returns the sign of a number or of a product of numbers, and NaN for any other expression. */
function constantSign(node: Expression): number {
  if (node.kind === "number") return Math.sign(node.value);
  if (node.kind === "parentheses") return constantSign(node.body);
  if (node.kind === "unary") return (node.operator === "-" ? -1 : 1) * constantSign(node.body);
  return node.kind === "binary" && product.test(node.operator)
    ? constantSign(node.left) * constantSign(node.right)
    : Number.NaN;
}

/** A negative factor turns the minimum of its operand into the maximum of the result, and vice versa. */
function scaled(summary: Summary, factor: number): Summary {
  if (factor >= 0) return summary;
  return summary === "max" ? "min" : summary === "min" ? "max" : summary;
}

function widenedSelector(selector: VectorSelector, summary: Summary, widening: Widening): Expression {
  const { stepMs, lookBackMs, hasHistograms } = widening;
  const name = selector.matchers.find(({ label, type }) => label === "__name__" && type === "=")?.value;
  if (summary === "last" || name === undefined || selector.at !== undefined || hasHistograms) return selector;
  const last = format(selector);
  const window = format({ kind: "matrixSelector", start: 0, end: 0, selector, rangeMs: stepMs });
  const quotedName = JSON.stringify(name.replaceAll("$", "$$$$"));
  let text = `label_replace(${overTime(summary, window)}, "__name__", ${quotedName}, "", "")`;
  // A series that was replaced within the step must not be added to its successor.
  if (summary === "term") text += ` and ${last}`;
  // A series that has no sample in the step keeps its last value.
  if (stepMs < lookBackMs) text += ` or ${last}`;
  return parse(`(${text})`, widening);
}

function widenedCall(call: Call, summary: Summary, widening: Widening): Expression {
  const { stepMs, sampleIntervalMs, subqueryStepMs, hasHistograms } = widening;
  const { name } = call;
  const window = call.arguments.find((argument) => argument.kind === "matrixSelector");
  if (window === undefined) {
    const inner = keepsOrder.test(name) ? summary : "last";
    return { ...call, arguments: call.arguments.map((argument) => widened(argument, inner, widening)) };
  }
  if (window.selector.at !== undefined) return call;
  if (takesAnyRange.test(name)) {
    // A rate also needs the last sample of the previous step.
    const rangeMs = name.endsWith("_over_time") ? stepMs : stepMs + sampleIntervalMs;
    const { rangeExpression: _, ...fixed } = window;
    return window.rangeMs < rangeMs ? { ...call, arguments: [{ ...fixed, rangeMs }] } : call;
  }
  const coveredMs = /^(?:irate|idelta|last_over_time)$/.test(name) ? 0 : window.rangeMs;
  const innerStepMs = Math.ceil(Math.max(subqueryStepMs, coveredMs / 2));
  if (subqueryStepMs >= stepMs && Math.max(coveredMs, sampleIntervalMs) < stepMs) widening.onTooLarge?.();
  if (summary === "last" || hasHistograms || Math.max(coveredMs, innerStepMs) >= stepMs) return call;
  if (name === "last_over_time")
    return parse(
      `(${format(widenedSelector(window.selector, summary, widening))} or ${format(call)})`,
      widening,
    );
  const text = overTime(summary, `${format(call)}[${stepMs}ms:${innerStepMs}ms]`);
  return parse(summary === "term" ? `(${text} and ${format(call)})` : text, widening);
}

function overTime(summary: Summary, window: string): string {
  return `${summary === "term" ? "avg" : summary}_over_time(${window})`;
}
