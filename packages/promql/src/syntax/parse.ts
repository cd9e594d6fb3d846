/// <reference path="./grammar.d.ts" />

import { excerptOf } from "@mon/store/internal";
import type { SyntaxNode } from "@prometheus-io/lezer-promql";
import { invalidAt, type PromqlError } from "../errors.ts";
import { checkTypes } from "./check-types.ts";
import { DurationReader, type QueryTimes } from "./duration-expression.ts";
import type {
  Aggregation,
  AggregationOperator,
  Binary,
  BinaryOperator,
  Expression,
  Grouping,
  LabelMatcher,
  Matching,
  MatrixSelector,
  Span,
  Subquery,
  TimeShift,
  VectorSelector,
} from "./expression.ts";
import { parseNumber, parseString } from "./literals.ts";
import { assertLength } from "./query-length.ts";
import { levelsMax, newerSyntaxError, syntaxError, tooManyLevels } from "./syntax-error.ts";
import { childrenOf, syntaxTree } from "./syntax-tree.ts";

/**
 * Parses PromQL and checks its types.
 *
 * @param times - the values of `step()` and `range()` in durations; without them, both count as 0 and such durations are not validated
 * @throws {PromqlError} PROMQL_INVALID, with the position and, where there is one, a suggestion
 */
export function parse(text: string, times?: QueryTimes): Expression {
  const expression = read(text, times);
  checkTypes(text, expression);
  return expression;
}

/**
 * Parses a series selector without modifiers. Unlike in a query, all of its matchers may match the empty string.
 *
 * @throws {PromqlError} PROMQL_INVALID
 */
export function parseSelector(text: string): readonly LabelMatcher[] {
  const [, label, operator, value] = /^(\w{1,100})(=~|!~|!=|=)"?([^"=,]{0,100})"?$/.exec(text) ?? [];
  if (label !== undefined)
    throw invalidAt(
      text,
      0,
      `a condition on a label needs braces and quotes: {${label}${operator}"${value}"}`,
    );
  const expression = read(text, undefined);
  if (expression.kind === "vectorSelector" && expression.offsetMs === 0 && expression.at === undefined)
    return expression.matchers;
  throw invalidAt(text, 0, `expected a selector such as up{job="api"}, got ${excerptOf(text)}`);
}

function read(text: string, times: QueryTimes | undefined): Expression {
  assertLength(text);
  return new Reader(text, times).expression(syntaxTree(text), 0);
}

const noShift: TimeShift = { offsetMs: 0, at: undefined };

/** Grammar nodes for newer PromQL syntax that is not supported, with the name to show in the error. */
const newerSyntaxNodes: Readonly<Record<string, string>> = {
  FillModifier: "fill",
};

/** The grammar nodes of `</` and `>/`, with the comparison that each applies to observations. */
const trimNodes: Readonly<Record<string, BinaryOperator>> = { TrimUpper: "<", TrimLower: ">" };

/** An element of a flattened expression, in source order: `-`, `a`, `offset 5m`, `*`, `b`. */
type Part =
  | { readonly kind: "sign"; readonly sign: "+" | "-"; readonly start: number }
  | { readonly kind: "operand"; readonly node: SyntaxNode }
  | {
      readonly kind: "modifier";
      readonly name: string;
      readonly nodes: readonly SyntaxNode[];
      readonly end: number;
    }
  | { readonly kind: "operator"; readonly node: SyntaxNode; readonly modifiers: readonly SyntaxNode[] };

const modifierNodes: ReadonlySet<string> = new Set([
  "AnchoredExpr",
  "MatrixSelector",
  "OffsetExpr",
  "SmoothedExpr",
  "StepInvariantExpr",
  "SubqueryExpr",
]);

/** Operator precedence; higher binds tighter. Modifiers bind tighter than any operator, and a unary sign binds like `*`. */
const precedences: Readonly<Record<BinaryOperator, number>> = {
  or: 1,
  and: 2,
  unless: 2,
  "==": 3,
  "!=": 3,
  "<": 3,
  "<=": 3,
  ">": 3,
  ">=": 3,
  "+": 4,
  "-": 4,
  "*": 5,
  "/": 5,
  "%": 5,
  atan2: 5,
  "^": 6,
};

/**
 * Converts the Lezer grammar's syntax tree to an {@link Expression}. The grammar is meant for editors and gets precedence
 * wrong: it parses `a + b offset 5m` as `(a + b) offset 5m`. The reader therefore flattens each expression and rebuilds it
 * with PromQL's precedence.
 */
class Reader {
  readonly #text: string;
  readonly #durations: DurationReader;

  constructor(text: string, times: QueryTimes | undefined) {
    this.#text = text;
    this.#durations = new DurationReader(text, times);
  }

  expression(node: SyntaxNode, depth: number): Expression {
    const parts: Part[] = [];
    this.#flatten(node, parts);
    // Each operator in a chain can add one level to the tree.
    const level = depth + 1 + parts.filter(({ kind }) => kind !== "operand").length;
    if (level > levelsMax) throw tooManyLevels(this.#text, node.from);
    return this.#combined(parts.reverse(), 0, level);
  }

  #flatten(node: SyntaxNode, parts: Part[]): void {
    const children = childrenOf(node);
    if (node.name === "BinaryExpr") {
      this.#flatten(children[0]!, parts);
      parts.push({ kind: "operator", node: children[1]!, modifiers: children.slice(2, -1) });
      this.#flatten(children.at(-1)!, parts);
    } else if (node.name === "UnaryExpr") {
      parts.push({ kind: "sign", sign: this.#signOf(node)!, start: node.from });
      this.#flatten(children[1]!, parts);
    } else if (modifierNodes.has(node.name)) {
      this.#flatten(children[0]!, parts);
      parts.push({ kind: "modifier", name: node.name, nodes: children.slice(1), end: node.to });
    } else {
      const sign = node.name === "NumberDurationLiteral" ? this.#signOf(node) : undefined;
      if (sign !== undefined) parts.push({ kind: "sign", sign, start: node.from });
      parts.push({ kind: "operand", node });
    }
  }

  #signOf({ from }: SyntaxNode): "+" | "-" | undefined {
    const first = this.#text[from];
    return first === "+" || first === "-" ? first : undefined;
  }

  /**
   * Builds an expression from `parts` by precedence climbing.
   *
   * @param parts - a stack, with the next part at the end
   * @param least - the lowest precedence that this expression may consume
   */
  #combined(parts: Part[], least: number, depth: number): Expression {
    let left = this.#signed(parts, depth);
    for (;;) {
      const next = parts.at(-1);
      if (next?.kind !== "operator") return left;
      const operator = this.#operatorOf(next.node);
      const precedence = precedences[operator];
      if (precedence < least) return left;
      parts.pop();
      // Only `^` is right-associative.
      const right = this.#combined(parts, operator === "^" ? precedence : precedence + 1, depth);
      left = { ...this.#binary(operator, next.modifiers), start: left.start, end: right.end, left, right };
      if (next.node.name in trimNodes) left = { ...left, trims: true };
    }
  }

  #signed(parts: Part[], depth: number): Expression {
    const part = parts.pop()!;
    if (part.kind === "sign") {
      const body = this.#combined(parts, precedences["^"], depth);
      return { kind: "unary", start: part.start, end: body.end, operator: part.sign, body };
    }
    if (part.kind !== "operand") throw new Error(`expected an operand, got a ${part.kind}`);
    let operand = this.#operand(part.node, depth);
    for (let next = parts.at(-1); next?.kind === "modifier"; next = parts.at(-1)) {
      operand = this.#modified(operand, next);
      parts.pop();
    }
    return operand;
  }

  #operatorOf(node: SyntaxNode): BinaryOperator {
    // The cast is safe: the grammar has only PromQL's operators. Keyword operators are case-insensitive.
    return trimNodes[node.name] ?? (this.#textOf(node).toLowerCase() as BinaryOperator);
  }

  #operand(node: SyntaxNode, depth: number): Expression {
    const span: Span = { start: node.from, end: node.to };
    const children = childrenOf(node);
    switch (node.name) {
      case "NumberDurationLiteral":
        return { kind: "number", ...span, value: Math.abs(parseNumber(this.#textOf(node))) };
      case "StringLiteral":
        return { kind: "string", ...span, value: this.#string(node) };
      case "VectorSelector":
        return this.#vectorSelector(span, children);
      case "ParenExpr":
        return { kind: "parentheses", ...span, body: this.expression(children[0]!, depth) };
      case "AggregateExpr":
        return this.#aggregation(span, children, depth);
      case "FunctionCall":
        return this.#call(span, children, depth);
      default:
        throw this.#unsupported(node);
    }
  }

  #modified(of: Expression, { name, nodes, end }: Extract<Part, { kind: "modifier" }>): Expression {
    const span: Span = { start: of.start, end };
    switch (name) {
      case "MatrixSelector":
        return this.#matrixSelector(span, of, nodes[0]!);
      case "SubqueryExpr":
        return this.#subquery(span, of, nodes);
      case "OffsetExpr":
        return this.#offset(span, of, nodes);
      case "StepInvariantExpr":
        return this.#at(span, of, nodes);
      default:
        throw this.#unsupported(nodes[0]!);
    }
  }

  #textOf({ from, to }: SyntaxNode): string {
    return this.#text.slice(from, to);
  }

  #unsupported(node: SyntaxNode): PromqlError {
    const name = newerSyntaxNodes[node.name] ?? this.#textOf(node);
    return newerSyntaxError(this.#text, { text: name, offset: node.from });
  }

  #string(node: SyntaxNode): string {
    const literal = this.#textOf(node);
    if (literal.length < 2 || !literal.endsWith(literal[0]!))
      throw syntaxError(this.#text, this.#text.length);
    try {
      return parseString(literal);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw invalidAt(this.#text, node.from, error.message);
    }
  }

  #range(node: SyntaxNode): Pick<MatrixSelector, "rangeExpression" | "rangeMs"> {
    const { durationMs, expression } = this.#durations.read(node, "positive");
    return { rangeMs: durationMs, ...(expression && { rangeExpression: expression }) };
  }

  #vectorSelector(span: Span, children: readonly SyntaxNode[]): VectorSelector {
    let name: string | undefined;
    const matchers: LabelMatcher[] = [];
    const nameIs = (value: string, node: SyntaxNode): void => {
      if (name !== undefined) {
        throw invalidAt(this.#text, node.from, `metric name must not be set twice: "${name}" or "${value}"`);
      }
      name = value;
      matchers.push({ label: "__name__", type: "=", value });
    };
    for (const child of children) {
      if (child.name === "Identifier") nameIs(this.#textOf(child), child);
      else {
        for (const matcher of childrenOf(child)) {
          const [label, operator, value] = childrenOf(matcher);
          if (operator === undefined) {
            nameIs(this.#string(label!), matcher);
            continue;
          }
          const labelName =
            label!.name === "LabelName" ? this.#textOf(label!) : this.#string(childrenOf(label!)[0]!);
          if (labelName === "__name__" && name !== undefined) {
            throw invalidAt(
              this.#text,
              matcher.from,
              `metric name must not be set twice: "${name}" or in braces`,
            );
          }
          // The cast is safe: the grammar allows only the four match operators here.
          const type = this.#textOf(operator) as LabelMatcher["type"];
          matchers.push({ label: labelName, type, value: this.#string(value!) });
        }
      }
    }
    return { kind: "vectorSelector", ...span, ...noShift, name, matchers };
  }

  #matrixSelector(span: Span, selector: Expression, range: SyntaxNode): MatrixSelector {
    if (selector.kind !== "vectorSelector") {
      throw invalidAt(
        this.#text,
        span.start,
        "ranges only allowed for vector selectors: for an expression write a subquery, such as [5m:1m]",
      );
    }
    if (selector.offsetMs !== 0 || selector.offsetExpression !== undefined || selector.at !== undefined) {
      throw invalidAt(
        this.#text,
        span.start,
        "no offset or @ modifiers allowed before range: write them after it",
      );
    }
    return { kind: "matrixSelector", ...span, selector, ...this.#range(range) };
  }

  #subquery(span: Span, body: Expression, [range, stepNode]: readonly SyntaxNode[]): Subquery {
    const step = stepNode && this.#durations.read(stepNode, "positive");
    return {
      kind: "subquery",
      ...span,
      ...noShift,
      body,
      ...this.#range(range!),
      stepMs: step?.durationMs,
      ...(step?.expression && { stepExpression: step.expression }),
    };
  }

  #offset(span: Span, of: Expression, [, duration]: readonly SyntaxNode[]): Expression {
    const { durationMs: offsetMs, expression } = this.#durations.read(duration!, "any");
    return this.#shifted(span, of, "offset", (shift) =>
      shift.offsetMs === 0 && shift.offsetExpression === undefined
        ? { ...shift, offsetMs, ...(expression && { offsetExpression: expression }) }
        : undefined,
    );
  }

  #at(span: Span, of: Expression, [, instant]: readonly SyntaxNode[]): Expression {
    const text = this.#textOf(instant!);
    const at = instant!.name === "AtModifierPreprocessors" ? text : Math.round(parseNumber(text) * 1_000);
    if (typeof at === "number" && !Number.isSafeInteger(at)) {
      throw invalidAt(this.#text, instant!.from, `timestamp out of bounds for @ modifier: ${text}`);
    }
    const fixed = typeof at === "number" ? at : at.toLowerCase() === "start" ? "start" : "end";
    return this.#shifted(span, of, "@", (shift) =>
      shift.at === undefined ? { ...shift, at: fixed } : undefined,
    );
  }

  /** Applies `offset` or `@` to a selector or subquery. `change` returns undefined if that modifier is already set. */
  #shifted(
    span: Span,
    expression: Expression,
    modifier: string,
    change: (shift: TimeShift) => TimeShift | undefined,
  ): Expression {
    const shiftOf = ({ offsetMs, at, offsetExpression }: TimeShift): TimeShift => {
      const changed = change({ offsetMs, at, ...(offsetExpression && { offsetExpression }) });
      if (changed !== undefined) return changed;
      throw invalidAt(this.#text, span.start, `${modifier} may not be set multiple times`);
    };
    switch (expression.kind) {
      case "vectorSelector":
      case "subquery":
        return { ...expression, ...span, ...shiftOf(expression) };
      case "matrixSelector":
        return {
          ...expression,
          ...span,
          selector: { ...expression.selector, ...shiftOf(expression.selector) },
        };
      default:
        throw invalidAt(
          this.#text,
          span.start,
          `${modifier} modifier must be preceded by an instant vector selector or range vector selector or a subquery`,
        );
    }
  }

  /** Reads a binary operator's modifiers: `bool` and the vector matching clause. */
  #binary(
    operator: BinaryOperator,
    modifiers: readonly SyntaxNode[],
  ): Pick<Binary, "kind" | "operator" | "returnsBool" | "matching"> {
    const unsupported = modifiers.find(({ name }) => name in newerSyntaxNodes);
    if (unsupported !== undefined) throw this.#unsupported(unsupported);
    const clause = modifiers.find(({ name }) => name === "MatchingModifierClause");
    return {
      kind: "binary",
      operator,
      returnsBool: modifiers.some(({ name }) => name === "BoolModifier"),
      matching: clause === undefined ? undefined : this.#matching(clause),
    };
  }

  #matching(clause: SyntaxNode): Matching {
    const [kind, labels, group, include] = childrenOf(clause);
    return {
      on: kind!.name === "On",
      labels: this.#labels(labels!),
      many: group === undefined ? undefined : group.name === "GroupLeft" ? "left" : "right",
      include: include === undefined ? [] : this.#labels(include),
    };
  }

  #labels(node: SyntaxNode): string[] {
    return childrenOf(node).map((label) =>
      label.name === "LabelName" ? this.#textOf(label) : this.#string(childrenOf(label)[0]!),
    );
  }

  #aggregation(span: Span, children: readonly SyntaxNode[], depth: number): Aggregation {
    const operatorNode = children[0]!;
    const operator = this.#textOf(operatorNode).toLowerCase();
    if (operator === "limit_ratio") throw this.#unsupported(operatorNode);
    const modifier = children.find(({ name }) => name === "AggregateModifier");
    const body = childrenOf(children.find(({ name }) => name === "FunctionCallBody")!);
    const takesParameter = parameterOperators.has(operator);
    const expected = takesParameter ? 2 : 1;
    if (body.length !== expected) {
      throw invalidAt(
        this.#text,
        span.start,
        `wrong number of arguments for aggregate expression provided, expected ${expected}, got ${body.length}`,
      );
    }
    return {
      kind: "aggregation",
      ...span,
      // The cast is safe: the grammar has no other aggregation operators.
      operator: operator as AggregationOperator,
      body: this.expression(body.at(-1)!, depth),
      parameter: takesParameter ? this.expression(body[0]!, depth) : undefined,
      grouping: modifier === undefined ? undefined : this.#grouping(modifier),
    };
  }

  #grouping(modifier: SyntaxNode): Grouping {
    const [kind, labels] = childrenOf(modifier);
    return { without: kind!.name === "Without", labels: this.#labels(labels!) };
  }

  #call(span: Span, [identifier, body]: readonly SyntaxNode[], depth: number): Expression {
    const name = this.#textOf(identifier!);
    return {
      kind: "call",
      ...span,
      name,
      arguments: childrenOf(body!).map((argument) => this.expression(argument, depth)),
    };
  }
}

const parameterOperators: ReadonlySet<string> = new Set([
  "bottomk",
  "count_values",
  "limitk",
  "quantile",
  "topk",
]);
