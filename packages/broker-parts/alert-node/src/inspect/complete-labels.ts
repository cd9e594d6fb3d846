import type { Alert, AlertingRule } from "@mon/alerts";
import {
  canProduce,
  commonLabels,
  extendedLabels,
  includesLabels,
  isAboutMon,
  isStarterRule,
} from "@mon/alerts/internal";
import { Labels } from "@mon/promql";

type Candidate = Pick<Alert, "annotations" | "labels">;
type Pairs = readonly (readonly [name: string, value: string])[];

/** What is known about the alerts of a cluster. */
interface KnownAlerts {
  /** The pending and firing alerts. */
  readonly active: readonly Candidate[];
  readonly rules: readonly AlertingRule[];
  /** Returns the labels that a starter alert would get from the targets of its host. */
  readonly targetLabels: (labels: Labels) => Promise<Labels>;
}

/** An alert as it would be raised. */
interface Completion extends Candidate {
  /** Says where labels came from, and which are still unknown. */
  readonly notes: string[];
}

const valuesShownMax = 5;

/**
 * Completes the labels of a question such as `DiskFull instance=db-7` from the active alerts that match it, or else from the rules with
 * that name. Given labels are never changed, and one with an empty value stays absent.
 */
export async function completeLabels(given: Pairs, known: KnownAlerts): Promise<Completion> {
  const labels = Labels.from(given);
  const name = labels.get("alertname");
  if (name === "") return { labels, annotations: new Map(), notes: [] };
  const active = known.active.filter((alert) => includesLabels(alert.labels, given));
  const exact = active.find((alert) => alert.labels.key === labels.key);
  if (exact !== undefined) return { ...exact, notes: [] };
  if (active.length > 0) {
    // The common labels alone could match a route that none of these alerts takes.
    const { notes } = merged(given, active, "active alert");
    const choice =
      active.length > 1 ? [`${active.length} active alerts match, and this is the route of the first`] : [];
    return { ...active[0]!, notes: [...choice, ...notes] };
  }
  const named = known.rules.filter((rule) => rule.name === name);
  if (named.length > 0) return await fromRules(given, { ...known, rules: named });
  return {
    labels,
    annotations: new Map(),
    notes: [`no rule is named ${name}, so only the given labels are used`],
  };
}

async function fromRules(given: Pairs, { rules, targetLabels }: KnownAlerts): Promise<Completion> {
  const withGiven = (own: Iterable<Pairs[number]>): Labels => Labels.from(new Map([...own, ...given]));
  const fixedLabels = (rule: AlertingRule): Labels =>
    withGiven(rule.labels.filter((pair) => !isTemplate(pair)));
  const fitting = rules.filter((rule) => canProduce(rule, fixedLabels(rule)));
  const chosen = fitting.length > 0 ? fitting : rules;
  const candidates: Candidate[] = [];
  for (const rule of chosen) {
    const own = fixedLabels(rule);
    const shared = isStarterRule(rule) && !isAboutMon(rule) ? await targetLabels(own) : Labels.empty;
    const others = rules.filter((other) => other !== rule);
    candidates.push({
      labels: withGiven(extendedLabels(own, shared, others)),
      annotations: new Map(rule.annotations),
    });
  }
  const { notes, ...alert } = merged(given, candidates, "rule");
  const computed = new Set(chosen.flatMap(({ labels }) => labels.filter(isTemplate).map(([name]) => name)));
  for (const [name] of given) computed.delete(name);
  return {
    ...alert,
    notes: [
      ...notes,
      ...Array.from(
        computed,
        (name) => `the rule computes the label ${name}, which may change the route: add ${name}=VALUE`,
      ),
      "no such alert is active, so the labels of its series are unknown: add those that your routes match",
    ],
  };
}

/** Keeps the labels on which all candidates agree, and names the others. */
function merged(given: Pairs, candidates: readonly Candidate[], source: "active alert" | "rule"): Completion {
  const all = candidates.map(({ labels }) => labels);
  const labels = commonLabels(all);
  const added = [...labels.without(new Set(given.map(([name]) => name)))].map((pair) => pair.join("="));
  const sources = candidates.length === 1 ? source : `${source}s`;
  const notes = added.length === 0 ? [] : [`added from the ${sources}: ${added.join(" ")}`];
  for (const name of new Set(all.flatMap((each) => Array.from(each, ([label]) => label)))) {
    if (labels.get(name) !== "") continue;
    const choices = [...new Set(all.map((each) => `${name}=${each.get(name)}`))];
    const advice = choices.length > valuesShownMax ? `${name}=VALUE` : choices.join(" or ");
    notes.push(`the ${sources} differ in the label ${name}, which may change the route: add ${advice}`);
  }
  return { labels, annotations: candidates[0]!.annotations, notes };
}

function isTemplate([, text]: Pairs[number]): boolean {
  return text.includes("{{");
}
