import { compileMatchers, type Matcher, type Series } from "@mon/store";
import { noInstance, partLabel } from "@mon/store/internal";
import { Labels } from "./labels.ts";
import type { LabelMatcher } from "./syntax/expression.ts";

/**
 * Returns the PromQL labels of a host's series. The metric name becomes `__name__`, and the host id becomes `instance`
 * unless the series has that label. A series marked with `noInstance`, because it arrived without the label, gets none.
 */
export function hostLabels(hostId: string, { name, labels }: Pick<Series, "name" | "labels">): Labels {
  const all = Labels.named(name, labels);
  const instance = all.get("instance") || hostId;
  return all.with("instance", instance === noInstance ? "" : instance);
}

/**
 * Translates PromQL matchers into alternative sets of store matchers. A series is selected if it satisfies any one set. A
 * matcher on `instance` applies to that label or, for series without it, to the host id.
 */
export function hostMatchers(given: readonly LabelMatcher[]): readonly (readonly Matcher[])[] {
  const matchers = given.map(withoutPartLabel);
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

/** No series has the reserved label in PromQL. A matcher on it selects all series or none, and never single parts of a histogram. */
function withoutPartLabel(matcher: LabelMatcher): LabelMatcher {
  if (matcher.label !== partLabel) return matcher;
  const selectsAll = compileMatchers([matcher]).matchesSeries({ name: "", labels: [] });
  return { label: "__name__", type: selectsAll ? "!=" : "=", value: "" };
}
