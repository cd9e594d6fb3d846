import { Labels, type SelectRequest, type VectorSample } from "@mon/promql";
import type { RecordingRule } from "../rules/rule.ts";
import { assertDifferent, type RestoreTimes, RuleEvaluator, withLabels } from "./rule-evaluator.ts";
import type { RuleStore } from "./rule-store.ts";

/** Evaluates a recording rule and stores its result. */
export class RecordingEvaluator extends RuleEvaluator<RecordingRule> {
  /** The timestamps of the samples that the last restore found in the current period, by the key of their stored labels. */
  #recorded = new Map<string, number>();

  override async restore({ atMs, intervalMs, offsetMs }: RestoreTimes): Promise<number> {
    const request = {
      matchers: recordedMatchers(this.rule, this.deps.store),
      afterMs: atMs - (atMs % intervalMs) - offsetMs - 1,
      untilMs: atMs - offsetMs,
      lastOnly: true,
    };
    this.#recorded = new Map();
    for await (const batch of this.deps.store.select(request)) {
      for (const { labels, timestampsMs, histograms } of batch) {
        const lastMs = histograms?.at(-1)?.timestampsMs.at(-1) ?? timestampsMs.at(-1);
        if (lastMs !== undefined) this.#recorded.set(labels.key, lastMs);
      }
    }
    return [...this.#recorded.values()].reduce((a, b) => Math.max(a, b), Number.NEGATIVE_INFINITY) + offsetMs;
  }

  protected override async run(_atMs: number, readMs: number): Promise<readonly string[]> {
    const { samples, missing, cost } = await this.queryAt(readMs);
    this.noteCost(cost);
    this.assertNotHeld();
    // A partial result, such as a sum over only some hosts, is not recorded, because it would never be corrected.
    if (missing.length > 0) return missing;
    const recorded = recordedSamples(this.rule, this.limit, samples);
    // A second result for a timestamp could replace the first one, and two different histograms would both be lost.
    const isStored = (labels: Labels): boolean =>
      this.#recorded.size > 0 && this.#recorded.get(this.#stored(labels).key) === readMs;
    await this.written.write(recorded, readMs, isStored);
    this.#recorded.clear();
    return missing;
  }

  #stored(labels: Labels): Labels {
    return this.deps.store.storedLabels?.(labels) ?? labels;
  }
}

/** Returns the matchers that select the stored series of a rule. */
export function recordedMatchers(
  rule: RecordingRule,
  store: Pick<RuleStore, "storedLabels">,
): SelectRequest["matchers"] {
  const own = withLabels(Labels.empty.with("__name__", rule.name), rule.labels);
  return Array.from(
    store.storedLabels?.(own) ?? own,
    ([label, value]) => ({ label, type: "=", value }) as const,
  );
}

/** Gives a query's result the name and the labels of a rule. @throws if series collide, or exceed a limit other than 0 */
export function recordedSamples(
  rule: RecordingRule,
  limit: number,
  samples: readonly VectorSample[],
): VectorSample[] {
  const recorded = samples.map(({ labels, ...sample }) => ({
    labels: withLabels(labels.with("__name__", rule.name), rule.labels),
    ...sample,
  }));
  assertDifferent(recorded, "rule labels");
  if (limit > 0 && recorded.length > limit)
    throw new Error(`exceeded limit of ${limit} with ${recorded.length} series`);
  return recorded;
}
