import { crc32 } from "node:zlib";
import type { RecordingRule, RuleGroup, RuleSample, RuleStore } from "@mon/alerts";
import { Labels, type SelectRequest } from "@mon/promql";

/**
 * This series has a sample for each evaluation whose result a recording rule has stored, even an empty result. Its timestamp is that of
 * the evaluation, without the query offset, and its value is the rule's interval.
 */
const stepSeries = "mon_rule_step_seconds";
/** A gap is found if the rule has run within this time before the range that is searched. */
const lookBackMs = 31 * 86_400_000;

/** A recording rule with its schedule. */
export interface ScheduledRule {
  readonly rule: RecordingRule;
  /** The labels of its series of steps. */
  readonly steps: Labels;
  readonly intervalMs: number;
  readonly offsetMs: number;
  readonly limit: number;
}

/** Consecutive steps that were not recorded. All times are those of evaluations. */
export interface Gap {
  readonly firstMs: number;
  readonly lastMs: number;
  readonly intervalMs: number;
  /** The recorded step before the gap. */
  readonly previousMs: number;
  /** The recorded step after the gap; undefined if the gap lasts until the end of the range. */
  readonly nextMs: number | undefined;
}

/** Returns the recording rules of a group. A rule keeps its series of steps when its query is edited. */
export function scheduledRules(group: RuleGroup, intervalMs: number): ScheduledRule[] {
  const counts = new Map<string, number>();
  return group.rules
    .filter((rule) => rule.kind === "recording")
    .map((rule) => {
      const identity = JSON.stringify([group.name, rule.name, rule.labels]);
      counts.set(identity, (counts.get(identity) ?? 0) + 1);
      const id = crc32(`${identity}${counts.get(identity)}`).toString(16);
      const steps = Labels.from(Object.entries({ __name__: stepSeries, record: rule.name, rule_id: id }));
      return { rule, steps, intervalMs, offsetMs: group.queryOffsetMs ?? 0, limit: group.limit };
    });
}

/** Returns the sample which says that a step was recorded. */
export function stepSample({ steps, intervalMs }: Pick<ScheduledRule, "steps" | "intervalMs">): RuleSample {
  return { labels: steps, value: intervalMs / 1_000 };
}

/** Returns the steps in a range that a rule has not recorded, oldest first. The time before its first step is not a gap. */
export async function readGaps(
  store: Pick<RuleStore, "select">,
  { steps, intervalMs: currentMs }: ScheduledRule,
  { afterMs, untilMs, signal }: Pick<SelectRequest, "afterMs" | "untilMs" | "signal">,
): Promise<Gap[]> {
  const matchers = Array.from(steps, ([label, value]) => ({ label, type: "=", value }) as const);
  const read = async (range: Omit<SelectRequest, "matchers">) => {
    for await (const [series] of store.select({ matchers, ...range, ...(signal && { signal }) }))
      if (series?.values.length) return series;
    return { timestampsMs: new Float64Array(0), values: new Float64Array(0) };
  };
  const fromMs = afterMs - currentMs;
  // The first evaluation after a takeover is later than the start of its period.
  const within = await read({ afterMs: fromMs, untilMs: untilMs + currentMs, lastOnly: false });
  const before =
    (within.timestampsMs[0] ?? Number.POSITIVE_INFINITY) <= afterMs
      ? undefined
      : await read({ afterMs: Math.max(0, fromMs - lookBackMs), untilMs: fromMs, lastOnly: true });
  let [previousMs, previousSeconds = 0] = [before?.timestampsMs.at(-1), before?.values.at(-1)];
  const gaps: Gap[] = [];
  for (let i = 0; i <= within.values.length; i++) {
    const [nextMs, seconds = currentMs / 1_000] = [within.timestampsMs[i], within.values[i]];
    if (previousMs !== undefined) {
      // A change of the interval is not a gap.
      const intervalMs = Math.round(1_000 * Math.max(previousSeconds, seconds));
      const startOf = (atMs: number): number => Math.floor(atMs / intervalMs) * intervalMs;
      const firstMs = startOf(Math.max(previousMs, afterMs)) + intervalMs;
      const lastMs = Math.min(startOf(untilMs), startOf(nextMs ?? Number.POSITIVE_INFINITY) - intervalMs);
      if (firstMs <= lastMs) gaps.push({ firstMs, lastMs, intervalMs, previousMs, nextMs });
    }
    [previousMs, previousSeconds] = [nextMs, seconds];
  }
  return gaps;
}
