/**
 * A team's routes select labels of its targets, such as `team`, which the series behind `HostDown` lacks. So a starter alert gets the
 * labels that all targets of its host share. They are chosen once, when the alert becomes active, and are stored with it. A join in the
 * rule's query would instead resolve the alert and raise another whenever a target appears or ends.
 */
import { Labels } from "@mon/promql";
import type { Alert } from "../evaluate/alert.ts";
import type { Finding } from "../evaluate/alert-states.ts";
import { canProduce } from "../evaluate/rule-identity.ts";
import type { AlertingRule } from "../rules/rule.ts";
import { isStarterRule } from "./identity.ts";

/** Returns, for the labels of each alert, those that all targets of its host share. It never rejects. */
export type TargetLabels = (alerts: readonly Labels[], atMs: number) => Promise<readonly Labels[]>;

/** `ALERTS` adds one label to the alert's, and must fit a broker that is limited to 32. */
const labelsMax = 31;
/** Tells a starter alert apart from a user's alert with the same labels. */
const markLabel = "mon_rule";

interface StarterRuleState {
  readonly alerts: readonly Alert[];
  readonly sameNameRules: readonly AlertingRule[];
  readonly targetLabels: TargetLabels;
}

/** Gives each finding of a starter rule the labels of the active alert that it continues, or else adds those of its host's targets. */
export async function withTargetLabels(
  findings: readonly Finding[],
  { alerts, sameNameRules, targetLabels }: StarterRuleState,
  atMs: number,
): Promise<Finding[]> {
  const chosen = continuedLabels(findings, alerts);
  const fresh = findings.filter((finding) => !chosen.has(finding));
  if (fresh.length > 0) {
    const own = fresh.map(({ labels }) => labels);
    const shared = await targetLabels(own, atMs);
    const taken = new Set([...own, ...chosen.values()].map(({ key }) => key));
    for (const [i, finding] of fresh.entries()) {
      const labels = extendedLabels(finding.labels, shared[i] ?? Labels.empty, sameNameRules);
      if (!taken.has(labels.key)) chosen.set(finding, labels);
      taken.add(labels.key);
    }
  }
  return relabeled(findings, chosen);
}

/** Gives the findings of a rule the labels of the active alerts that they continue. Only those of a starter rule can differ. */
export function asContinued(
  rule: AlertingRule,
  findings: readonly Finding[],
  alerts: readonly Alert[],
): readonly Finding[] {
  return isStarterRule(rule) ? relabeled(findings, continuedLabels(findings, alerts)) : findings;
}

function relabeled(findings: readonly Finding[], labels: ReadonlyMap<Finding, Labels>): Finding[] {
  return findings.map((finding) => {
    const chosen = labels.get(finding) ?? finding.labels;
    return chosen === finding.labels ? finding : { ...finding, labels: chosen };
  });
}

/** Returns the labels of a new starter alert. Its own take precedence over those of the targets. */
export function extendedLabels(own: Labels, shared: Labels, sameNameRules: readonly AlertingRule[]): Labels {
  if (shared === Labels.empty) return own;
  const room = Math.max(0, labelsMax - 1 - countOf(own));
  const added = [...shared].filter(([name]) => own.get(name) === "").slice(0, room);
  if (added.length === 0) return own;
  const labels = Labels.from([...own, ...added]);
  // A user's `HostDown` on `up == 0` would now have the same labels, and only one of the two alerts would be sent.
  return sameNameRules.some((rule) => canProduce(rule, labels)) ? labels.with(markLabel, "starter") : labels;
}

/** Assigns active alerts to the findings of a starter rule that continue them. Returns the labels of each finding's alert. */
function continuedLabels(findings: readonly Finding[], alerts: readonly Alert[]): Map<Finding, Labels> {
  const hostOf = (labels: Labels): string => labels.get("instance") || labels.get("host");
  // An alert without the mark may have been inherited from a user's rule.
  const distanceOf = (labels: Labels): number => countOf(labels) + (labels.get(markLabel) ? 0 : labelsMax);
  const active = alerts.filter(({ state }) => state !== "resolved").map(({ labels }) => labels);
  const unassigned = Map.groupBy(active, hostOf);
  const continued = new Map<Finding, Labels>();
  // The labels of one finding may include those of another, so the more specific one chooses first, and takes the closest alert.
  for (const finding of findings.toSorted((a, b) => b.labels.key.length - a.labels.key.length)) {
    const candidates = unassigned.get(hostOf(finding.labels)) ?? [];
    const [closest] = candidates
      .filter((labels) => labels === finding.labels || includesLabels(labels, finding.labels))
      .sort((a, b) => distanceOf(a) - distanceOf(b));
    if (closest === undefined) continue;
    continued.set(finding, closest);
    candidates.splice(candidates.indexOf(closest), 1);
  }
  return continued;
}

/** Returns whether a label set has all of these names and values. An empty value stands for an absent label. */
export function includesLabels(
  labels: Labels,
  part: Iterable<readonly [name: string, value: string]>,
): boolean {
  return [...part].every(([name, value]) => labels.get(name) === value);
}

function countOf(labels: Labels): number {
  return [...labels].length;
}
