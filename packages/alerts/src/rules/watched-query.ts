import { type Expression, format, type Labels, parse } from "@mon/promql";
import { type Binary, typeOf } from "@mon/promql/internal";
import type { AlertingRule } from "./rule.ts";

/** The threshold that a rule compares its watched value with. */
export interface Threshold {
  /** The alert is raised while `watched value <operator> threshold` holds. */
  readonly operator: string;
  /** Undefined if the threshold is not a constant. */
  readonly value: number | undefined;
  readonly query: string;
}

/** What a chart of an alert shows. */
export interface WatchedQuery {
  /** The rule's query without its comparison, so that it also has values while the alert is inactive. */
  readonly query: string;
  /** Empty if the rule's query has no top-level comparison. */
  readonly thresholds: readonly Threshold[];
}

interface Split {
  readonly watched: Expression;
  readonly limits: readonly (readonly [operator: string, limit: Expression])[];
}

/** Each comparison, and the one that means the same with its sides swapped. */
const mirrored: Readonly<Record<string, string>> = {
  "<": ">",
  "<=": ">=",
  ">": "<",
  ">=": "<=",
  "==": "==",
  "!=": "!=",
};
const arithmetic: Readonly<Record<string, (a: number, b: number) => number>> = {
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
  "/": (a, b) => a / b,
  "^": (a, b) => a ** b,
};
/** Aggregations and functions whose result for one instance depends on the series of others. */
const acrossSeries = /^(?:topk|bottomk|limitk|count_values|absent|absent_over_time|info)$/;

/**
 * Splits a rule's query into the value that it watches and its thresholds. Where it does not change the alert's own series, the
 * selectors are restricted to the alert's `instance`, so that a chart does not read the whole fleet. The result may have other series too.
 *
 * @param labels - the labels of one of the rule's alerts
 * @throws {PromqlError} PROMQL_INVALID
 */
export function watchedQuery(rule: Pick<AlertingRule, "labels" | "query">, labels: Labels): WatchedQuery {
  const { watched, limits } = split(parse(rule.query));
  const instance = rule.labels.some(([name]) => name === "instance") ? "" : labels.get("instance");
  const text = (part: Expression): string => format(instance === "" ? part : restricted(part, instance));
  return {
    query: text(watched),
    thresholds: limits.map(([operator, limit]) => ({
      operator,
      value: constantOf(limit),
      query: text(limit),
    })),
  };
}

function split(expression: Expression): Split {
  if (expression.kind === "parentheses") return split(expression.body);
  const whole = { watched: expression, limits: [] };
  if (expression.kind !== "binary" || expression.returnsBool) return whole;
  const { operator, left, right } = expression;
  if (operator === "and" || operator === "unless") return split(left);
  if (operator === "or") {
    const [a, b] = [split(left), split(right)];
    if (format(a.watched) === format(b.watched))
      return { watched: a.watched, limits: [...a.limits, ...b.limits] };
    const [limitsA, limitsB] = [a, b].map(({ limits }) =>
      limits.map(([sign, limit]) => sign + format(limit)).join(),
    );
    return limitsA === limitsB
      ? { watched: { ...expression, left: a.watched, right: b.watched }, limits: a.limits }
      : whole;
  }
  const swapped = expression.trims ? undefined : mirrored[operator];
  if (swapped === undefined) return whole;
  if (typeOf(left) === "scalar") return { watched: bare(right), limits: [[swapped, left]] };
  // A vector threshold is shown only if it is matched on `instance`. Otherwise the alert's labels cannot identify its
  // series.
  const isOwn = typeOf(right) === "scalar" || matchesInstance(expression);
  return { watched: bare(left), limits: isOwn ? [[operator, right]] : [] };
}

function bare(expression: Expression): Expression {
  return expression.kind === "parentheses" ? bare(expression.body) : expression;
}

function constantOf(expression: Expression): number | undefined {
  const inner = bare(expression);
  if (inner.kind === "number") return inner.value;
  if (inner.kind === "unary") {
    const value = constantOf(inner.body);
    return value !== undefined && inner.operator === "-" ? -value : value;
  }
  if (inner.kind !== "binary") return undefined;
  const [left, right] = [constantOf(inner.left), constantOf(inner.right)];
  return left === undefined || right === undefined ? undefined : arithmetic[inner.operator]?.(left, right);
}

/** Adds an `instance` matcher to each selector whose `instance` label reaches the result unchanged. */
function restricted(expression: Expression, instance: string): Expression {
  if (typeOf(expression) === "scalar") return expression;
  const inner = (part: Expression): Expression => restricted(part, instance);
  const matcher = { label: "instance", type: "=", value: instance } as const;
  switch (expression.kind) {
    case "vectorSelector":
      return { ...expression, matchers: [...expression.matchers, matcher] };
    case "matrixSelector": {
      const { selector } = expression;
      return { ...expression, selector: { ...selector, matchers: [...selector.matchers, matcher] } };
    }
    case "parentheses":
    case "subquery":
    case "unary":
      return { ...expression, body: inner(expression.body) };
    case "aggregation": {
      const { operator, grouping, body } = expression;
      const isKept = grouping !== undefined && grouping.labels.includes("instance") !== grouping.without;
      return isKept && !acrossSeries.test(operator) ? { ...expression, body: inner(body) } : expression;
    }
    case "call": {
      const target = expression.name.startsWith("label_") ? expression.arguments[1] : undefined;
      const isWritten = target !== undefined && format(bare(target)) === '"instance"';
      if (isWritten || acrossSeries.test(expression.name)) return expression;
      return { ...expression, arguments: expression.arguments.map(inner) };
    }
    case "binary":
      if (!matchesInstance(expression)) return expression;
      return { ...expression, left: inner(expression.left), right: inner(expression.right) };
    default:
      return expression;
  }
}

/** Whether an operator only combines series with the same `instance`. */
function matchesInstance({ matching }: Binary): boolean {
  return matching === undefined || matching.labels.includes("instance") === matching.on;
}
