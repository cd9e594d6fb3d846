import { StoreError } from "../errors.ts";
import type { Series } from "../sample/sample.ts";
import { compileExpression, type Expression, expressionLimits } from "./expression.ts";

/** How a matcher compares, in Prometheus's spelling. */
export type MatchType = "=" | "!=" | "=~" | "!~";

/** A condition on a series. */
export interface Matcher {
  /** The label compared; `__name__` is the metric's name, `__host__` the host's id. An absent label is `""`. */
  readonly label: string;
  readonly type: MatchType;
  /** What it is compared with. Regular expressions are RE2's and must match the whole value. */
  readonly value: string;
}

/** Bounds on a set of matchers: 64 that a caller gives, and one for the name that it gives apart. */
export const matcherLimits = { matchers: 65, valueLength: 4_096 } as const;

/** A matcher ready to be asked. */
export interface Condition {
  readonly label: string;
  /** Texts that decide: those that match, or with {@link Condition.isNegated} those that do not. */
  readonly literals: ReadonlySet<string> | undefined;
  readonly isNegated: boolean;
  /**
   * Instructions of the expression that {@link Condition.test} runs, which costs a hundred times what comparing texts does; 0
   * when it compares texts.
   */
  readonly size: number;
  /**
   * Whether {@link Condition.test} runs an expression.
   *
   * @deprecated Use {@link Condition.size}, which is 0 when it does not.
   */
  readonly runs: boolean;
  /** What the last test cost, where looking at a number in a list costs 1. */
  readonly lastCost: number;
  /** @throws {StoreError} STORE_MATCHER_INVALID when an expression takes too long for a text */
  test(text: string): boolean;
}

/** Matchers ready to be asked. */
export interface CompiledMatchers {
  /** What they were compiled from, for another process to compile. */
  readonly source?: readonly Matcher[];
  /** What a host's id must meet. */
  readonly onHost: readonly Condition[];
  /** What a series must meet; the label `__name__` is its name. */
  readonly onSeries: readonly Condition[];
  /** What the last answer cost, as {@link Condition.lastCost}: a caller with many questions yields to others by it. */
  readonly lastCost: number;
  /**
   * Whether a host can have matching series: the conditions on `__host__` hold.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID when an expression takes too long for a text
   */
  matchesHost(hostId: string): boolean;
  /** Whether a series matches, the conditions on `__host__` apart. @throws as {@link CompiledMatchers.matchesHost} */
  matchesSeries(series: Pick<Series, "name" | "labels">): boolean;
}

/**
 * Compiles matchers. All of them must hold. Matching is linear in the value's length whatever the expression, because
 * RE2 does not backtrack, and bounded (`expressionLimits`); an expression that is a text, alternatives of texts, or the
 * beginning of one is not run at all.
 *
 * @throws {StoreError} STORE_MATCHER_INVALID
 */
export function compileMatchers(matchers: readonly Matcher[]): CompiledMatchers {
  if (matchers.length > matcherLimits.matchers) {
    throw new StoreError(
      "STORE_MATCHER_INVALID",
      `expected at most ${matcherLimits.matchers} matchers, got ${matchers.length}`,
    );
  }
  const [onHost, onSeries]: [Condition[], Condition[]] = [[], []];
  let instructionsLeft: number = expressionLimits.instructions;
  for (const matcher of matchers) {
    const condition = conditionOf(matcher, instructionsLeft);
    instructionsLeft -= condition.size;
    (matcher.label === "__host__" ? onHost : onSeries).push(condition);
  }
  let lastCost = 0;
  const all = (
    conditions: readonly Condition[],
    subject: string | Pick<Series, "name" | "labels">,
  ): boolean => {
    lastCost = 0;
    for (const condition of conditions) {
      const isMet = condition.test(typeof subject === "string" ? subject : textOf(subject, condition.label));
      lastCost += condition.lastCost;
      if (!isMet) return false;
    }
    return true;
  };
  return {
    source: matchers,
    onHost,
    onSeries,
    get lastCost() {
      return lastCost;
    },
    matchesHost: (hostId) => all(onHost, hostId),
    matchesSeries: (series) => all(onSeries, series),
  };
}

/** What a matcher on a label compares: the name for `__name__`, the empty text for a label that the series lacks. */
export function textOf(series: Pick<Series, "name" | "labels">, label: string): string {
  if (label === "__name__") return series.name;
  for (const { name, value } of series.labels) if (name === label) return value;
  return "";
}

function conditionOf({ label, type, value }: Matcher, instructionsMax: number): Condition {
  if (value.length > matcherLimits.valueLength) {
    throw new StoreError(
      "STORE_MATCHER_INVALID",
      `expected a value of at most ${matcherLimits.valueLength} characters for ${label}, got ${value.length}`,
    );
  }
  switch (type) {
    case "=":
    case "!=": {
      const isNegated = type === "!=";
      const test = (text: string): boolean => (text === value) !== isNegated;
      return {
        label,
        literals: new Set([value]),
        isNegated,
        size: 0,
        runs: false,
        lastCost: comparisonCost,
        test,
      };
    }
    case "=~":
    case "!~":
      return new ExpressionCondition({ label, value, isNegated: type === "!~", instructionsMax });
    default:
      throw new StoreError(
        "STORE_MATCHER_INVALID",
        `expected =, !=, =~ or !~ for ${label}, got ${String(type satisfies never)}`,
      );
  }
}

/** What comparing texts costs, as {@link Condition.lastCost}. */
const comparisonCost = 4;
/** Steps of an automaton that cost as much as a look at a number in a list. */
const stepsPerCost = 4;

interface ExpressionConditionOptions {
  readonly label: string;
  readonly value: string;
  readonly isNegated: boolean;
  readonly instructionsMax: number;
}

/** A condition that a text matches an expression, or that it does not. */
class ExpressionCondition implements Condition {
  readonly label: string;
  readonly isNegated: boolean;
  readonly #value: string;
  readonly #expression: Expression;

  /** @throws {StoreError} STORE_MATCHER_INVALID */
  constructor({ label, value, isNegated, instructionsMax }: ExpressionConditionOptions) {
    this.label = label;
    this.isNegated = isNegated;
    this.#value = value;
    this.#expression = this.#checked(() => compileExpression(value, instructionsMax));
  }

  get literals(): ReadonlySet<string> | undefined {
    return this.#expression.literals;
  }

  get size(): number {
    return this.#expression.size;
  }

  get runs(): boolean {
    return this.size > 0;
  }

  get lastCost(): number {
    return comparisonCost + Math.ceil(this.#expression.lastSteps / stepsPerCost);
  }

  test(text: string): boolean {
    return this.#checked(() => this.#expression.matches(text)) !== this.isNegated;
  }

  #checked<T>(run: () => T): T {
    try {
      return run();
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new StoreError(
        "STORE_MATCHER_INVALID",
        `expected a regular expression of RE2 for ${this.label}, got ${this.#value}: ${reason}`,
        { cause },
      );
    }
  }
}
