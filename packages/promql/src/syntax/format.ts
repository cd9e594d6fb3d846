import { formatDuration } from "@mon/base/internal";
import type { Binary, Expression, Grouping, LabelMatcher, Subquery, TimeShift } from "./expression.ts";
import { operatorText } from "./expression-kind.ts";
import { formatLabelName, formatNumber } from "./literals.ts";

/** Expressions longer than this are split over several lines. */
const lineLengthMax = 100;

/** Formats an expression as Prometheus does. A long expression is split over several indented lines. */
export function format(expression: Expression): string {
  return formatted(expression, 0);
}

function formatted(expression: Expression, level: number): string {
  const indent = "  ".repeat(level);
  const line = onOneLine(expression);
  if (line.length <= lineLengthMax) return indent + line;
  const inside = (parts: readonly Expression[]): string =>
    parts.map((part) => `${formatted(part, level + 1)}`).join(",\n");
  switch (expression.kind) {
    case "parentheses":
      return `${indent}(\n${formatted(expression.body, level + 1)}\n${indent})`;
    case "unary":
      return `${indent}${expression.operator}${formatted(expression.body, level).trimStart()}`;
    case "binary": {
      const sides = [expression.left, expression.right].map((side) => formatted(side, level + 1));
      return sides.join(`\n${indent}${withModifiers(expression)}\n`);
    }
    case "aggregation": {
      const { parameter, body } = expression;
      const parts = parameter === undefined ? [body] : [parameter, body];
      return `${indent}${expression.operator}${groupingText(expression.grouping)}(\n${inside(parts)}\n${indent})`;
    }
    case "call":
      return expression.arguments.length === 0
        ? indent + line
        : `${indent}${expression.name}(\n${inside(expression.arguments)}\n${indent})`;
    case "subquery":
      return `${formatted(expression.body, level)}${subqueryText(expression)}`;
    default:
      return indent + line;
  }
}

function onOneLine(expression: Expression): string {
  switch (expression.kind) {
    case "number":
      return numberText(expression.value);
    case "string":
      return JSON.stringify(expression.value);
    case "vectorSelector":
      return selectorText(expression) + shiftText(expression);
    case "matrixSelector": {
      const { selector, rangeMs, rangeExpression } = expression;
      return `${selectorText(selector)}[${rangeExpression?.text ?? formatDuration(rangeMs)}]${shiftText(selector)}`;
    }
    case "subquery":
      return onOneLine(expression.body) + subqueryText(expression);
    case "parentheses":
      return `(${onOneLine(expression.body)})`;
    case "unary":
      return expression.operator + onOneLine(expression.body);
    case "binary":
      return `${onOneLine(expression.left)} ${withModifiers(expression)} ${onOneLine(expression.right)}`;
    case "aggregation": {
      const parameter = expression.parameter === undefined ? "" : `${onOneLine(expression.parameter)}, `;
      return `${expression.operator}${groupingText(expression.grouping)}(${parameter}${onOneLine(expression.body)})`;
    }
    case "call":
      return `${expression.name}(${expression.arguments.map(onOneLine).join(", ")})`;
  }
}

/** Formats a number as Go does, with an exponent from one million upwards and below 0.0001. */
function numberText(value: number): string {
  const [digits, exponent] = value.toExponential().split("e");
  const isLong = Number.isFinite(value) && (Number(exponent) < -4 || Number(exponent) >= 6);
  return isLong ? `${digits}e${exponent!.replace(/^([+-])(\d)$/, "$10$2")}` : formatNumber(value);
}

function selectorText({
  name = "",
  matchers,
}: {
  readonly name: string | undefined;
  readonly matchers: readonly LabelMatcher[];
}): string {
  const conditions = matchers
    .filter(({ label, type, value }) => label !== "__name__" || type !== "=" || value !== name)
    .map(({ label, type, value }) => `${formatLabelName(label)}${type}${JSON.stringify(value)}`)
    .sort();
  if (!/^(?:[a-zA-Z_:][\w:]*)?$/.test(name)) return `{${[JSON.stringify(name), ...conditions].join(",")}}`;
  return conditions.length === 0 ? name : `${name}{${conditions.join(",")}}`;
}

function shiftText({ offsetMs, offsetExpression, at }: TimeShift): string {
  const fixed = at === undefined ? "" : ` @ ${typeof at === "number" ? (at / 1_000).toFixed(3) : `${at}()`}`;
  if (offsetExpression !== undefined) return `${fixed} offset ${offsetExpression.text}`;
  return offsetMs === 0 ? fixed : `${fixed} offset ${formatDuration(offsetMs)}`;
}

function subqueryText({ rangeMs, rangeExpression, stepMs, stepExpression, ...shift }: Subquery): string {
  const step = stepExpression?.text ?? (stepMs === undefined ? "" : formatDuration(stepMs));
  return `[${rangeExpression?.text ?? formatDuration(rangeMs)}:${step}]${shiftText(shift)}`;
}

function namesText(labels: readonly string[]): string {
  return labels.map(formatLabelName).join(", ");
}

function withModifiers(binary: Binary): string {
  const { returnsBool, matching } = binary;
  const operator = operatorText(binary);
  const bool = returnsBool ? " bool" : "";
  if (matching === undefined) return operator + bool;
  const { on, labels, many, include } = matching;
  const group = many === undefined ? "" : ` group_${many} (${namesText(include)})`;
  return `${operator}${bool} ${on ? "on" : "ignoring"} (${namesText(labels)})${group}`;
}

function groupingText(grouping: Grouping | undefined): string {
  return grouping === undefined
    ? ""
    : ` ${grouping.without ? "without" : "by"} (${namesText(grouping.labels)}) `;
}
