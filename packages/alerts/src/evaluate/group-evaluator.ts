import { assertOptionNames } from "@mon/base/internal";
import type { Labels } from "@mon/promql";
import type { Rule, RuleGroup } from "../rules/rule.ts";
import { type Alert, noAlerts } from "./alert.ts";
import { AlertingEvaluator } from "./alerting-evaluator.ts";
import { RecordingEvaluator } from "./recording-evaluator.ts";
import type { RuleEvaluator, RuleEvaluatorDeps, RuleStatus } from "./rule-evaluator.ts";

const depNames: readonly (keyof RuleEvaluatorDeps)[] = [
  "store",
  "settings",
  "breathe",
  "monotonicNow",
  "rules",
  "targetLabels",
  "holdReason",
  "lacksSamples",
  "reportedAlerts",
  "waitReason",
  "pausedAtMs",
  "openSinceMs",
];

/**
 * Evaluates the rules of a group in order and keeps the states of their alerts. Evaluations must not overlap. A rule that
 * fails or gets incomplete data keeps its alerts: incomplete data can raise an alert, but never resolves one.
 */
export class GroupEvaluator {
  readonly group: RuleGroup;
  readonly #rules: readonly RuleEvaluator[];
  #periodEvaluatedAtMs: number | undefined;

  constructor(group: RuleGroup, deps: RuleEvaluatorDeps) {
    assertOptionNames("GroupEvaluator", deps, depNames);
    this.group = group;
    const ruleDeps = { rules: (): readonly Rule[] => group.rules, ...deps };
    this.#rules = group.rules.map((rule) =>
      rule.kind === "alerting"
        ? new AlertingEvaluator(rule, group.limit, ruleDeps)
        : new RecordingEvaluator(rule, group.limit, ruleDeps),
    );
  }

  get rules(): readonly RuleStatus[] {
    return this.#rules.map(({ status }) => status);
  }

  /** All pending, firing and recently resolved alerts of the group. */
  get alerts(): readonly Alert[] {
    // `flatMap` would take ten times as long for each alert.
    return noAlerts.concat(...this.#rules.map(({ shownAlerts }) => shownAlerts));
  }

  /** The series that the rules have written and not ended. */
  get series(): readonly Labels[] {
    return this.#rules.flatMap(({ series }) => series);
  }

  /** The time at which the current period was already evaluated, if the last {@link restore} found that it was. */
  get periodEvaluatedAtMs(): number | undefined {
    return this.#periodEvaluatedAtMs;
  }

  /**
   * Continues with the state of groups that this one replaces. Each rule gets the alerts of rules with its name and labels, from any of
   * these groups. Call it before {@link restore} and the first evaluation.
   */
  adopt(previous: readonly GroupEvaluator[]): void {
    const alerts = Map.groupBy(
      previous.flatMap((group) => group.alerts),
      ({ labels }) => labels.get("alertname"),
    );
    // A recording rule of another group may have the same name, and may still write the series.
    const series = Map.groupBy(
      previous.filter(({ group }) => group.name === this.group.name).flatMap((group) => group.series),
      (labels) => labels.get("__name__"),
    );
    for (const [i, { name }] of this.group.rules.entries())
      this.#rules[i]!.adopt(alerts.get(name) ?? [], series.get(name) ?? []);
  }

  /**
   * Reads the group's state from the store, and combines it with the alerts in memory. Call it before the first evaluation, and
   * again whenever another process may have evaluated the group.
   *
   * @param intervalMs - how often the group is evaluated. Default: the group's own interval, or a minute.
   * @throws errors of the store
   */
  async restore(atMs: number, intervalMs: number = this.group.intervalMs ?? 60_000): Promise<void> {
    const offsetMs = this.group.queryOffsetMs ?? 0;
    for (const rule of this.#rules) rule.adoptReported();
    this.#periodEvaluatedAtMs = undefined;
    let lastMs = Number.NEGATIVE_INFINITY;
    for (const rule of this.#rules)
      lastMs = Math.max(lastMs, await rule.restore({ atMs, intervalMs, offsetMs }));
    if (lastMs >= atMs - (atMs % intervalMs) && lastMs <= atMs) this.#periodEvaluatedAtMs = lastMs;
  }

  /** Records that all receivers were notified of an alert's state. The next evaluation stores this for a later restore. */
  notified({ labels }: Alert, atMs: number): void {
    for (const rule of this.#rules) rule.notified(labels.key, atMs);
  }

  /** Evaluates all rules. It never rejects; errors are reported in each rule's status. */
  async evaluate(atMs: number): Promise<void> {
    // Rules run sequentially, because a rule may read what an earlier one has recorded.
    for (const rule of this.#rules) await rule.evaluate(atMs, atMs - (this.group.queryOffsetMs ?? 0));
  }
}
