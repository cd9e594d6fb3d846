import type { RuleGroup } from "../rules/rule.ts";
import type { Alert } from "./alert.ts";
import { AlertingEvaluator } from "./alerting-evaluator.ts";
import { RecordingEvaluator } from "./recording-evaluator.ts";
import type { RuleEvaluator, RuleEvaluatorDeps, RuleStatus } from "./rule-evaluator.ts";

/**
 * Evaluates the rules of a group, one after the other, and keeps the states of their alerts. One evaluation at a time. A rule that fails, or
 * whose data is incomplete, keeps its alerts: incomplete data can raise an alert, and never ends one.
 */
export class GroupEvaluator {
  readonly group: RuleGroup;
  readonly #rules: readonly RuleEvaluator[];

  constructor(group: RuleGroup, deps: RuleEvaluatorDeps) {
    this.group = group;
    this.#rules = group.rules.map((rule) =>
      rule.kind === "alerting"
        ? new AlertingEvaluator(rule, group.limit, deps)
        : new RecordingEvaluator(rule, group.limit, deps),
    );
  }

  get rules(): readonly RuleStatus[] {
    return this.#rules.map(({ status }) => status);
  }

  /** All alerts of the group: pending, firing, and resolved of late. */
  get alerts(): readonly Alert[] {
    return this.rules.flatMap(({ alerts }) => alerts);
  }

  /** Goes on from what is stored of the alerts, as if this process had evaluated them. @throws errors of the store */
  async restore(atMs: number): Promise<void> {
    for (const rule of this.#rules) await rule.restore(atMs);
  }

  /** Notes that all receivers were told that an alert fires or has ended, for those who go on from its states. */
  notified({ labels }: Alert, atMs: number): void {
    for (const rule of this.#rules) rule.notified(labels.key, atMs);
  }

  /** Never rejects: errors are in the status of each rule. */
  async evaluate(atMs: number): Promise<void> {
    // A rule may read what the one before has stored.
    for (const rule of this.#rules) await rule.evaluate(atMs, atMs - (this.group.queryOffsetMs ?? 0));
  }
}
