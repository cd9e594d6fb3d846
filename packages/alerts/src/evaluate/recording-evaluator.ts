import type { RecordingRule } from "../rules/rule.ts";
import { assertDifferent, RuleEvaluator, withLabels } from "./rule-evaluator.ts";

/** Evaluates a recording rule and stores its result. */
export class RecordingEvaluator extends RuleEvaluator<RecordingRule> {
  protected override async run(_atMs: number, readMs: number): Promise<readonly string[]> {
    const { name, query, labels: added } = this.rule;
    const { samples, missing } = await this.deps.store.query(query, readMs);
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
    await this.written.write(recorded, readMs);
    return missing;
  }
}
