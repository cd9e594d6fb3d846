/// <reference path="./grammar.d.ts" />
import { formatDuration } from "@mon/base/internal";
import type { SyntaxNode } from "@prometheus-io/lezer-promql";
import { invalidAt } from "../errors.ts";
import type { DurationExpression } from "./expression.ts";
import { formatNumber, parseDuration, parseNumber } from "./literals.ts";
import { levelsMax, tooManyLevels } from "./syntax-error.ts";
import { childrenOf } from "./syntax-tree.ts";

/** The values of `step()` and `range()` in durations. Both are 0 for an instant query. */
export interface QueryTimes {
  readonly stepMs: number;
  /** The end of the query minus its start. */
  readonly rangeMs: number;
}

/** A parsed duration and, if it was computed, its expression. */
export interface Duration {
  readonly durationMs: number;
  /** Undefined for a literal. */
  readonly expression: DurationExpression | undefined;
}

/** A part of a duration expression. Prometheus computes these in floating-point seconds. */
interface Term {
  readonly seconds: number;
  readonly text: string;
}

/** Go's `time.Duration` holds 2^63 nanoseconds. */
const secondsMax = 2 ** 63 / 1e9;

const operations: Readonly<Record<string, (left: number, right: number) => number>> = {
  "+": (left, right) => left + right,
  "-": (left, right) => left - right,
  "*": (left, right) => left * right,
  "/": (left, right) => left / right,
  "%": (left, right) => left % right,
  "^": (left, right) => left ** right,
};

/** Evaluates the duration in a range, a subquery's step or an offset: `5m`, `300`, `5m + 1m`, `max_of(step(), 1m)`. */
export class DurationReader {
  readonly #query: string;
  readonly #times: QueryTimes | undefined;

  /** @param times - undefined if the query is only checked; durations that use `step()` or `range()` are then not validated */
  constructor(query: string, times: QueryTimes | undefined) {
    this.#query = query;
    this.#times = times;
  }

  /** @throws {PromqlError} PROMQL_INVALID */
  read(node: SyntaxNode, sign: "any" | "positive"): Duration {
    const { seconds, text } = this.#term(node, 0);
    const isLiteral = /^[+-]?[\w.]+$/.test(text);
    const expression = isLiteral ? undefined : { text, usesRange: text.includes("range()") };
    const durationMs = Math.round(seconds * 1_000) + 0;
    if (this.#isUnknown(text))
      return { durationMs: Number.isSafeInteger(durationMs) ? durationMs : 0, expression };
    if (isLiteral ? !Number.isSafeInteger(durationMs) : !(Math.abs(seconds) <= secondsMax))
      throw invalidAt(this.#query, node.from, `the duration ${text} is out of range`);
    if (sign === "positive" && durationMs <= 0)
      throw invalidAt(this.#query, node.from, "duration must be greater than 0");
    return { durationMs, expression };
  }

  #isUnknown(text: string): boolean {
    return this.#times === undefined && text.includes("()");
  }

  #term(node: SyntaxNode, depth: number): Term {
    if (depth > levelsMax) throw tooManyLevels(this.#query, node.from);
    const children = childrenOf(node);
    const term = (index: number): Term => this.#term(children[index]!, depth + 1);
    const first = children[0]!;
    switch (first.name) {
      case "NumberDurationLiteralInDurationContext": {
        const literal = this.#textOf(first);
        const durationMs = parseDuration(literal);
        const seconds = parseNumber(literal);
        return {
          seconds,
          text: durationMs === undefined ? formatNumber(seconds) : formatDuration(durationMs),
        };
      }
      case "DurationStep":
        return { seconds: (this.#times?.stepMs ?? 0) / 1_000, text: "step()" };
      case "DurationRange":
        return { seconds: (this.#times?.rangeMs ?? 0) / 1_000, text: "range()" };
      case "DurationMinOf":
      case "DurationMaxOf": {
        const [left, right] = [term(1), term(2)];
        const name = first.name === "DurationMinOf" ? "min" : "max";
        return {
          seconds: Math[name](left.seconds, right.seconds),
          text: `${name}_of(${left.text}, ${right.text})`,
        };
      }
      case "UnaryOp": {
        const { seconds, text } = term(1);
        return this.#textOf(first) === "-" ? { seconds: -seconds, text: `-${text}` } : { seconds, text };
      }
      default: {
        const left = term(0);
        return children.length === 1
          ? { seconds: left.seconds, text: `(${left.text})` }
          : this.#binary(left, children[1]!, term(2));
      }
    }
  }

  #binary(left: Term, operatorNode: SyntaxNode, right: Term): Term {
    const operator = this.#textOf(operatorNode);
    if ("/%".includes(operator) && right.seconds === 0 && !this.#isUnknown(right.text))
      throw invalidAt(this.#query, operatorNode.from, `${operator === "/" ? "division" : "modulo"} by zero`);
    return {
      seconds: operations[operator]!(left.seconds, right.seconds),
      text: `${left.text} ${operator} ${right.text}`,
    };
  }

  #textOf({ from, to }: SyntaxNode): string {
    return this.#query.slice(from, to);
  }
}
