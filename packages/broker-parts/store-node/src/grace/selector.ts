import type { RetentionRule } from "@mon/config";
import { hostMatchers, parseSelector } from "@mon/promql/internal";
import { compileMatchers, type Matcher } from "@mon/store";
import type { Condition } from "@mon/store/internal";
import { compileShortMatchers } from "@mon/store/internal";

/** A matcher of a rule's selector, on the labels that PromQL shows. */
export interface Term extends Matcher {
  readonly condition: Condition;
}

const parsed = new WeakMap<RetentionRule, readonly Term[]>();

/** Returns the terms of a rule's selector, or none if it has no selector. @throws if the selector is invalid */
export function termsOf(rule: RetentionRule): readonly Term[] {
  if (rule.match === undefined) return [];
  const terms =
    parsed.get(rule) ??
    parseSelector(rule.match).map((matcher) => {
      const { onHost, onSeries } = compileMatchers([matcher]);
      return { ...matcher, condition: onHost[0] ?? onSeries[0]! };
    });
  parsed.set(rule, terms);
  return terms;
}

/** Translates a rule into alternative sets of a store's matchers. @throws if the selector is invalid */
export function selectorsOf({ hosts, match }: RetentionRule): Matcher[][] {
  const value = hosts.replaceAll(".", "\\.").replaceAll("?", ".").replaceAll("*", ".*");
  const onHost: Matcher[] = hosts === "*" ? [] : [{ label: "__host__", type: "=~", value }];
  return hostMatchers(match === undefined ? [] : parseSelector(match)).map((matchers) => [
    ...onHost,
    ...matchers,
  ]);
}

/** Returns why a rule's selector is invalid, or undefined if it is valid. */
export function selectorProblemOf(rule: RetentionRule): string | undefined {
  try {
    if (rule.match !== undefined) for (const matchers of selectorsOf(rule)) compileShortMatchers(matchers);
    return undefined;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Whether every series that matches `inner` certainly matches `outer` too. */
export function contains(outer: readonly Term[], inner: readonly Term[]): boolean {
  return outer.every((wide) => inner.some((narrow) => narrow.label === wide.label && implies(narrow, wide)));
}

/** Whether it is certain that no series matches both selectors. */
export function areDisjoint(a: readonly Term[], b: readonly Term[]): boolean {
  const excludes = (one: Term, other: Term): boolean =>
    valuesOf(one)?.every((value) => !other.condition.test(value)) === true;
  return a.some((x) => b.some((y) => x.label === y.label && (excludes(x, y) || excludes(y, x))));
}

function implies(narrow: Term, wide: Term): boolean {
  if (narrow.type === wide.type && narrow.value === wide.value) return true;
  const values = valuesOf(narrow);
  if (values !== undefined) return values.every((value) => wide.condition.test(value));
  // Without groups, classes and escapes, every pipe separates alternatives of the whole expression.
  if (narrow.type !== "=~" || wide.type !== "=~" || /[([\\]/.test(narrow.value + wide.value)) return false;
  const alternatives = new Set(wide.value.split("|"));
  return narrow.value.split("|").every((alternative) => alternatives.has(alternative));
}

/** Returns all values that meet a term, if they can be listed. */
function valuesOf({ condition: { literals, isNegated } }: Term): string[] | undefined {
  return isNegated || literals === undefined ? undefined : [...literals];
}
