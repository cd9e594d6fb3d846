import type { ConfigSection } from "@mon/config-file/internal";
import type { Labels } from "@mon/promql";
import { type LabelMatcher, matchesAll, readMatchers } from "./matchers.ts";
import { isWatchdog } from "./watchdog.ts";

/** Mutes the alerts that match `target` while an alert fires that matches `source` and has the same `equal` labels. */
export interface InhibitRule {
  /** The rule's name or, without one, its place in the file. */
  readonly name: string;
  readonly source: readonly LabelMatcher[];
  readonly target: readonly LabelMatcher[];
  readonly equal: ReadonlySet<string>;
}

/** How one rule applies to one alert. */
export interface InhibitRole {
  readonly rule: InhibitRule;
  readonly isSource: boolean;
  readonly isTarget: boolean;
  /** Identifies the rule and the alert's values of its `equal` labels. */
  readonly key: string;
}

/** Reads the `inhibit_rules` of a file. */
export function readInhibitRules(root: ConfigSection): InhibitRule[] {
  return root.sections("inhibit_rules").map((section) => {
    const rule = {
      name: section.string("name") || section.path,
      source: readMatchers(section, "source_"),
      target: readMatchers(section, "target_"),
      equal: new Set(section.strings("equal")),
    };
    if (rule.equal.has("")) throw section.error("equal", "a label name is empty");
    section.refuseUnread();
    return rule;
  });
}

/** Returns a role for each rule that matches an alert on either side. */
export function inhibitRolesOf(rules: readonly InhibitRule[], labels: Labels): InhibitRole[] {
  return rules.flatMap((rule, i) => {
    const isSource = matchesAll(rule.source, labels) && !isWatchdog(labels);
    const isTarget = matchesAll(rule.target, labels);
    return isSource || isTarget
      ? [{ rule, isSource, isTarget, key: `${i}${labels.only(rule.equal).key}` }]
      : [];
  });
}

/** An index of the firing alerts that inhibit others. Silenced and inhibited alerts inhibit too. */
export class Inhibitor {
  readonly #sources = new Map<string, Labels>();
  /** The sources that are not also targets of the same rule. */
  readonly #pureSources = new Map<string, Labels>();

  /** Adds a firing alert. */
  add(labels: Labels, roles: readonly InhibitRole[]): void {
    for (const { key, isSource, isTarget } of roles) {
      if (isSource) this.#sources.set(key, labels);
      if (isSource && !isTarget) this.#pureSources.set(key, labels);
    }
  }

  /** Returns an alert that inhibits the alert with this role. Alerts that match both sides of a rule do not inhibit each other. */
  sourceOf({ key, isSource, isTarget }: InhibitRole): Labels | undefined {
    return isTarget ? (isSource ? this.#pureSources : this.#sources).get(key) : undefined;
  }
}
