import { compileExpression, type Expression, expressionLimits } from "@mon/regex/internal";
import { StoreError } from "../errors.ts";
import type { Series } from "../sample/sample.ts";
import { cachedExpression } from "./expression-cache.ts";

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

/**
 * Limits on a set of matchers. The count allows for 64 from the caller, plus one for a metric name that is given separately.
 * `valueLength` applies to matchers that are stored, such as those of a deletion. A read accepts values of 2,097,152 characters.
 */
export const matcherLimits = { matchers: 65, valueLength: 4_096 } as const;

/** How the values of matchers are limited and compiled. */
interface ValueRules {
  readonly lengthMax: number;
  readonly compile: (expression: string, instructionsMax: number) => Expression;
}

/** The length allows for a list of 10,000 names of 200 characters. */
const longValues: ValueRules = { lengthMax: 2_097_152, compile: cachedExpression };
const shortValues: ValueRules = { lengthMax: matcherLimits.valueLength, compile: compileExpression };

/** A compiled matcher. */
export interface Condition {
  readonly label: string;
  /** All strings that match or, with {@link Condition.isNegated}, that do not; undefined if they cannot be listed. */
  readonly literals: ReadonlySet<string> | undefined;
  readonly isNegated: boolean;
  /**
   * The number of instructions that {@link Condition.test} runs; 0 if it only compares strings, which is a hundred times
   * cheaper.
   */
  readonly size: number;
  /** The cost of the last test, in steps. A step is the cost of reading one number in a list. */
  readonly lastCost: number;
  /** @throws {StoreError} STORE_MATCHER_INVALID when an expression takes too long for a string */
  test(text: string): boolean;
}

/** A compiled set of matchers, all of which must hold. */
export interface CompiledMatchers {
  /** The original matchers, so that another process can compile them too. */
  readonly source?: readonly Matcher[];
  /** The conditions on the host id. */
  readonly onHost: readonly Condition[];
  /** The conditions on the series. The label `__name__` is the metric name. */
  readonly onSeries: readonly Condition[];
  /** The cost of the last call, as in `Condition.lastCost`. A caller with many series uses it to decide when to pause. */
  readonly lastCost: number;
  /**
   * Whether a host can have matching series: the conditions on `__host__` hold.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID when an expression takes too long for a string
   */
  matchesHost(hostId: string): boolean;
  /** Whether a series matches, ignoring the conditions on `__host__`. @throws as {@link CompiledMatchers.matchesHost} */
  matchesSeries(series: Pick<Series, "name" | "labels">): boolean;
}

/**
 * Compiles matchers, all of which must hold. Matching never backtracks, so it is linear in the length of the value, and
 * `expressionLimits` bounds it. Expressions that only list literals or prefixes are evaluated by string comparison.
 *
 * @throws {StoreError} STORE_MATCHER_INVALID
 */
export function compileMatchers(matchers: readonly Matcher[]): CompiledMatchers {
  return compileWith(longValues, matchers);
}

/**
 * As {@link compileMatchers}, without the allowance for long lists. It accepts only what every release can compile, so use it to
 * validate matchers before they are stored or replicated.
 */
export function compileShortMatchers(matchers: readonly Matcher[]): CompiledMatchers {
  return compileWith(shortValues, matchers);
}

function compileWith(rules: ValueRules, matchers: readonly Matcher[]): CompiledMatchers {
  if (matchers.length > matcherLimits.matchers) {
    throw new StoreError(
      "STORE_MATCHER_INVALID",
      `expected at most ${matcherLimits.matchers} matchers, got ${matchers.length}`,
    );
  }
  const [onHost, onSeries]: [Condition[], Condition[]] = [[], []];
  let instructionsLeft: number = expressionLimits.instructions;
  for (const matcher of matchers) {
    const condition = conditionOf(matcher, rules, instructionsLeft);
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

/** What a matcher on a label compares: the name for `__name__`, the empty string for a label that the series lacks. */
export function textOf(series: Pick<Series, "name" | "labels">, label: string): string {
  if (label === "__name__") return series.name;
  for (const { name, value } of series.labels) if (name === label) return value;
  return "";
}

function conditionOf(
  { label, type, value }: Matcher,
  { lengthMax, compile }: ValueRules,
  instructionsMax: number,
): Condition {
  if (value.length > lengthMax) {
    throw new StoreError(
      "STORE_MATCHER_INVALID",
      `expected a value of at most ${lengthMax} characters for ${label}, got ${value.length}`,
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
        lastCost: comparisonCost,
        test,
      };
    }
    case "=~":
    case "!~":
      return new ExpressionCondition({
        label,
        value,
        isNegated: type === "!~",
        compile: () => compile(value, instructionsMax),
      });
    default:
      throw new StoreError(
        "STORE_MATCHER_INVALID",
        `expected =, !=, =~ or !~ for ${label}, got ${String(type satisfies never)}`,
      );
  }
}

/** What comparing strings costs, as `Condition.lastCost`. */
const comparisonCost = 4;
/** The number of automaton steps that count as one step of `Condition.lastCost`. */
const stepsPerCost = 4;

interface ExpressionConditionOptions {
  readonly label: string;
  readonly value: string;
  readonly isNegated: boolean;
  readonly compile: () => Expression;
}

/** A condition that a string matches an expression, or that it does not. */
class ExpressionCondition implements Condition {
  readonly label: string;
  readonly isNegated: boolean;
  readonly #value: string;
  readonly #expression: Expression;

  /** @throws {StoreError} STORE_MATCHER_INVALID */
  constructor({ label, value, isNegated, compile }: ExpressionConditionOptions) {
    this.label = label;
    this.isNegated = isNegated;
    this.#value = value;
    this.#expression = this.#checked(compile);
  }

  get literals(): ReadonlySet<string> | undefined {
    return this.#expression.literals;
  }

  get size(): number {
    return this.#expression.size;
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
        `expected a regular expression of RE2 for ${this.label}, got ${excerptOf(this.#value)}: ${excerptOf(reason)}`,
        { cause },
      );
    }
  }
}

const excerptLengthMax = 256;

/** Shortens a text for an error message. */
export function excerptOf(text: string): string {
  if (text.length <= excerptLengthMax) return text;
  return `${text.slice(0, excerptLengthMax).toWellFormed()}… (${text.length} characters)`;
}

/** Returns a matcher for the series whose label has one of these values. */
export function matcherOfAny(label: string, values: readonly string[]): Matcher {
  return values.length === 1
    ? { label, type: "=", value: values[0]! }
    : { label, type: "=~", value: values.map(escapeExpression).join("|") };
}

/** Returns the regular expression that matches only this string. */
export function escapeExpression(value: string): string {
  return value.replace(/[\\.+*?()|[\]{}^$]/g, "\\$&");
}
