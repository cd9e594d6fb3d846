import type { Rule, RuleStore } from "@mon/alerts";

/** How a metric is recorded. */
export interface Recording {
  readonly intervalMs: number;
  readonly offsetMs: number;
}

/** A rule waits for at most this many intervals of a recording rule, whose result may rightly be empty. */
const intervalsMax = 6;

/**
 * Returns why a rule must wait after a pause of all rules: it reads a recorded metric, which has a gap until its own rule runs again,
 * perhaps on another broker. A range needs two new samples, because `rate` does.
 *
 * @param recordings - by the name of the metric
 */
export async function awaitedRecording(
  rule: Rule,
  recordings: ReadonlyMap<string, Recording>,
  store: Pick<RuleStore, "query">,
  { readMs, endedMsAgo }: { readonly readMs: number; readonly endedMsAgo: number },
): Promise<string | undefined> {
  for (const name of new Set(rule.query.match(/[a-zA-Z_:][\w:]*/g))) {
    const recording = name === rule.name ? undefined : recordings.get(name);
    if (recording === undefined || endedMsAgo > intervalsMax * recording.intervalMs) continue;
    const needed = rule.query.includes("[") ? 2 : 1;
    const rangeMs = (needed + 1) * recording.intervalMs + recording.offsetMs;
    const query = `max(count_over_time({__name__="${name}"}[${rangeMs}ms])) >= ${needed}`;
    // The rule's own query reports an error or a partial result.
    const answer = await store.query(query, readMs).catch(() => undefined);
    if (answer?.samples.length === 0 && answer.missing.length === 0)
      return `the rule is held until ${name} is recorded again`;
  }
  return undefined;
}
