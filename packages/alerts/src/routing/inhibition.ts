import type { ConfigSection } from "@mon/config-file/internal";
import type { Labels } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";
import { isStarterAlert } from "../starter-rules/identity.ts";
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
  readonly isStarter: boolean;
  /** False for a starter alert that the rule's source does not name. The file may have been written before mon was installed. */
  readonly inhibitsUserAlerts: boolean;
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

/** Returns a role for each rule that matches an alert on either side. `labels` are those with which the alert is sent. */
export function inhibitRolesOf(
  rules: readonly InhibitRule[],
  labels: Labels,
  alert: Pick<Alert, "annotations" | "labels" | "ruleLabels">,
): InhibitRole[] {
  const isStarter = isStarterAlert(alert);
  return rules.flatMap((rule, i) => {
    const isSource = matchesAll(rule.source, labels) && !isWatchdog(labels);
    const isTarget = matchesAll(rule.target, labels);
    if (!isSource && !isTarget) return [];
    const inhibitsUserAlerts =
      !isStarter || rule.source.some((matcher) => names(matcher, labels.get("alertname")));
    return [
      { rule, isSource, isTarget, key: `${i}${labels.only(rule.equal).key}`, isStarter, inhibitsUserAlerts },
    ];
  });
}

/** Whether a matcher that accepts an alert spells out its name, as `HostDown|Disk.*` and `(Host|Node)Down` do, and `.*Down` does not. */
function names({ label, type, value }: LabelMatcher, alertName: string): boolean {
  if (label !== "alertname" || !type.startsWith("=")) return false;
  return type === "=" || !/[.[\\]/.test(value) || value.split(/\W+/).includes(alertName);
}

/** An index of the firing alerts that inhibit others. Silenced and inhibited alerts inhibit too. */
export class Inhibitor {
  readonly #ofStarterAlerts = new Sources();
  readonly #ofUserAlerts = new Sources();

  /** Adds a firing alert. */
  add(labels: Labels, roles: readonly InhibitRole[]): void {
    for (const role of roles) {
      if (!role.isSource) continue;
      this.#ofStarterAlerts.add(labels, role);
      if (role.inhibitsUserAlerts) this.#ofUserAlerts.add(labels, role);
    }
  }

  /** Returns an alert that inhibits the alert with this role. */
  sourceOf(role: InhibitRole): Labels | undefined {
    if (!role.isTarget) return undefined;
    return (role.isStarter ? this.#ofStarterAlerts : this.#ofUserAlerts).find(role);
  }
}

/** Sources by the key of their role. Alerts that match both sides of a rule do not inhibit each other. */
class Sources {
  readonly #all = new Map<string, Labels>();
  /** The sources that are not also targets of the same rule. */
  readonly #pure = new Map<string, Labels>();

  add(labels: Labels, { key, isTarget }: InhibitRole): void {
    this.#all.set(key, labels);
    if (!isTarget) this.#pure.set(key, labels);
  }

  find({ key, isSource }: InhibitRole): Labels | undefined {
    return (isSource ? this.#pure : this.#all).get(key);
  }
}
