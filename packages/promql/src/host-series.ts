import { compileMatchers, type Matcher, noInstance, type Series } from "@mon/store";
import { Labels } from "./labels.ts";
import type { LabelMatcher } from "./syntax/expression.ts";

/**
 * The labels of a host's series as PromQL sees them: with the metric's name as `__name__`, and the host's id as `instance` where the
 * series has no such label. One that came without it from another program stays without.
 */
export function hostLabels(hostId: string, { name, labels }: Pick<Series, "name" | "labels">): Labels {
  const all = [{ name: "__name__", value: name }];
  let hasInstance = false;
  for (const label of labels) {
    const isInstance = label.name === "instance";
    hasInstance ||= isInstance;
    if (!isInstance || label.value !== noInstance) all.push(label);
  }
  if (!hasInstance && hostId !== noInstance) all.push({ name: "instance", value: hostId });
  return Labels.of(all);
}

/**
 * Conditions as stores know them: a series is meant that meets one of these sets. A condition on `instance` is met by that label, or
 * where there is none by the host's id.
 */
export function hostMatchers(matchers: readonly LabelMatcher[]): readonly (readonly Matcher[])[] {
  const onInstance = matchers.filter(({ label }) => label === "instance");
  if (onInstance.length === 0) return [matchers];
  const others = matchers.filter(({ label }) => label !== "instance");
  const instanceIs = (type: "=" | "!=", value: string): Matcher => ({ label: "instance", type, value });
  const isWithoutMeant = compileMatchers(onInstance).matchesSeries({ name: "", labels: [] });
  return [
    [...matchers, instanceIs("!=", ""), instanceIs("!=", noInstance)],
    [...others, ...onInstance.map((matcher) => ({ ...matcher, label: "__host__" })), instanceIs("=", "")],
    ...(isWithoutMeant ? [[...others, instanceIs("=", noInstance)]] : []),
  ];
}
