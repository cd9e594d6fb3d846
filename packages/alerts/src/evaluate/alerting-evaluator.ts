import { Labels, type VectorSample } from "@mon/promql";
import type { AlertingRule } from "../rules/rule.ts";
import { AlertTemplate } from "../template/alert-template.ts";
import type { Alert } from "./alert.ts";
import { restoreAlerts, samplesOfAlert } from "./alert-series.ts";
import { AlertStates, type Finding } from "./alert-states.ts";
import { assertDifferent, RuleEvaluator, type RuleEvaluatorDeps, withLabels } from "./rule-evaluator.ts";

/** Alerts whose templates are expanded between two turns of the event loop. */
const alertsPerTurn = 500;

/** Keeps the alerts of an alerting rule, and stores their states. */
export class AlertingEvaluator extends RuleEvaluator<AlertingRule> {
  readonly #states: AlertStates;
  readonly #labels: readonly (readonly [string, AlertTemplate])[];
  readonly #annotations: readonly (readonly [string, AlertTemplate])[];

  constructor(rule: AlertingRule, limit: number, deps: RuleEvaluatorDeps) {
    super(rule, limit, deps);
    this.#states = new AlertStates(rule);
    this.#labels = rule.labels.map(([name, text]) => [name, new AlertTemplate(text)]);
    this.#annotations = rule.annotations.map(([name, text]) => [name, new AlertTemplate(text)]);
  }

  override async restore(atMs: number): Promise<void> {
    const alerts = await restoreAlerts(this.deps.store, this.rule, atMs);
    // For the notice of an end that comes before any evaluation has seen the alert. Its value is not stored.
    const known = this.#annotations.filter(
      (_, i) => !/\$value|\.Value|query/.test(this.rule.annotations[i]![1]),
    );
    const annotated: Alert[] = [];
    for (const [i, alert] of alerts.entries()) {
      if (i % alertsPerTurn === alertsPerTurn - 1) await this.deps.breathe?.();
      annotated.push({ ...alert, annotations: new Map(await this.#expand(known, alert, atMs)) });
    }
    this.#states.restore(annotated);
    this.noteStored(alerts.flatMap(samplesOfAlert));
  }

  override notified(key: string, atMs: number): void {
    this.#states.notified(key, atMs);
  }

  protected override get alerts(): readonly Alert[] {
    return this.#states.alerts;
  }

  protected override async run(atMs: number, readMs: number): Promise<readonly string[]> {
    const { samples, missing, hasData } = await this.deps.store.query(this.rule.query, readMs);
    const findings: Finding[] = [];
    for (const [i, sample] of samples.entries()) {
      if (i % alertsPerTurn === alertsPerTurn - 1) await this.deps.breathe?.();
      findings.push(await this.#findingOf(sample, readMs));
    }
    const choice = this.rule.annotations.find(([name]) => name === "no_data")?.[1] ?? "resolve";
    const isHeld = !hasData && samples.length === 0 && choice !== "resolve";
    if (isHeld && choice === "fire") findings.push(await this.#noDataFinding(readMs));
    assertDifferent(findings, "alert labels");
    this.#states.update(findings, atMs, isHeld || missing.length > 0);
    const active = this.#states.alerts.filter(({ state }) => state !== "resolved");
    if (this.limit > 0 && active.length > this.limit) {
      this.#states.clear();
      throw new Error(`exceeded limit of ${this.limit} with ${active.length} alerts`);
    }
    await this.write(this.#states.alerts.flatMap(samplesOfAlert), readMs);
    return missing;
  }

  async #noDataFinding(readMs: number): Promise<Finding> {
    const finding = await this.#findingOf(
      { labels: Labels.empty.with("no_data", "true"), value: Number.NaN },
      readMs,
    );
    // The rule's own summary would speak of a value.
    return {
      ...finding,
      annotations: new Map([...finding.annotations, ["summary", `${this.rule.name} has no data`]]),
    };
  }

  async #findingOf(sample: VectorSample, readMs: number): Promise<Finding> {
    const own = withLabels(
      sample.labels.with("__name__", ""),
      await this.#expand(this.#labels, sample, readMs),
    );
    return {
      labels: own.with("alertname", this.rule.name),
      annotations: new Map(await this.#expand(this.#annotations, sample, readMs)),
      value: sample.value,
    };
  }

  async #expand(
    templates: readonly (readonly [string, AlertTemplate])[],
    { labels, value }: Pick<VectorSample, "labels" | "value">,
    readMs: number,
  ): Promise<[string, string][]> {
    const data = { ...this.deps.settings, labels, value, nowMs: readMs };
    const query = async (text: string): Promise<readonly VectorSample[]> =>
      (await this.deps.store.query(text, readMs)).samples;
    const expanded: [string, string][] = [];
    for (const [name, template] of templates) {
      const text = template.expand(data, query);
      expanded.push([name, typeof text === "string" ? text : await text]);
    }
    return expanded;
  }
}
