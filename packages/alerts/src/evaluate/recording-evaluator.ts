import { Labels } from "@mon/promql";
import type { RecordingRule } from "../rules/rule.ts";
import { assertDifferent, type RestoreTimes, RuleEvaluator, withLabels } from "./rule-evaluator.ts";

/** Evaluates a recording rule and stores its result. */
export class RecordingEvaluator extends RuleEvaluator<RecordingRule> {
  /** The timestamps of the samples that the last restore found in the current period, by the key of their stored labels. */
  #recorded = new Map<string, number>();

  override async restore({ atMs, intervalMs, offsetMs }: RestoreTimes): Promise<number> {
    const own = this.#stored(withLabels(Labels.empty.with("__name__", this.rule.name), this.rule.labels));
    const request = {
      matchers: Array.from(own, ([label, value]) => ({ label, type: "=", value }) as const),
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
    const { name, query, labels: added } = this.rule;
    const { samples, missing } = await this.deps.store.query(query, readMs);
    this.assertNotHeld();
    // A partial result, such as a sum over only some hosts, is not recorded, because it would never be corrected.
    if (missing.length > 0) return missing;
    const recorded = samples.map(({ labels, ...sample }) => ({
      labels: withLabels(labels.with("__name__", name), added),
      ...sample,
    }));
    assertDifferent(recorded, "rule labels");
    if (this.limit > 0 && recorded.length > this.limit) {
      throw new Error(`exceeded limit of ${this.limit} with ${recorded.length} series`);
    }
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
