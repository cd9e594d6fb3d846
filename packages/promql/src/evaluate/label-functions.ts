import { StoreError } from "@mon/store";
import { compileShortMatchers } from "@mon/store/internal";
import { RE2JS } from "re2js";
import { PromqlError } from "../errors.ts";
import type { Labels } from "../labels.ts";
import { isUtf8Name } from "../syntax/literals.ts";

function assertLabelName(name: string): void {
  if (!isUtf8Name(name)) throw new PromqlError("PROMQL_FAILED", `invalid label name ${JSON.stringify(name)}`);
}

/** `label_join` sets a label to the values of other labels, joined by a separator. */
export function labelJoin([target, separator, ...sources]: readonly string[]): (labels: Labels) => Labels {
  for (const name of [target!, ...sources]) assertLabelName(name);
  return (labels) => labels.with(target!, sources.map((name) => labels.get(name)).join(separator));
}

/** `label_replace` sets a label from a template with capture groups, if a regular expression matches the whole source label. */
export function labelReplace(parameters: readonly string[]): (labels: Labels) => Labels {
  const [target, template, source, expression] = parameters as [string, string, string, string];
  assertLabelName(target);
  try {
    // The compiled matcher limits the cost of the regular expression and tests values. Groups are captured only for
    // matches.
    const matchers = compileShortMatchers([{ label: source, type: "=~", value: expression }]);
    const pattern = RE2JS.compile(expression, RE2JS.DOTALL);
    return (labels) => {
      const value = labels.get(source);
      if (!matchers.matchesSeries({ name: value, labels: [{ name: source, value }] })) return labels;
      const match = pattern.matcher(value);
      return match.matches() ? labels.with(target, expandReplacement(template, match, pattern)) : labels;
    };
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    throw new PromqlError("PROMQL_FAILED", `label_replace(): ${error.message}`, { cause: error });
  }
}

/** Expands `$1`, `${1}`, `$name`, `${name}` and `$$` as Go's `Regexp.Expand` does. An unknown group is empty. */
export function expandReplacement(
  template: string,
  match: ReturnType<RE2JS["matcher"]>,
  pattern: RE2JS,
): string {
  return template.replace(/\$(?:\$|(\w+)|\{(\w+)\})/g, (_, plain?: string, braced?: string) => {
    const name = plain ?? braced;
    if (name === undefined) return "$";
    if (/^\d+$/.test(name))
      return Number(name) <= match.groupCount() ? (match.group(Number(name)) ?? "") : "";
    return Object.hasOwn(pattern.namedGroups(), name) ? (match.group(name) ?? "") : "";
  });
}
