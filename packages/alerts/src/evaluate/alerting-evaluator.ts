import { Labels, type VectorSample } from "@mon/promql";
import type { AlertingRule } from "../rules/rule.ts";
import { AlertTemplate } from "../template/alert-template.ts";
import type { Alert } from "./alert.ts";
import { readAlerts, samplesOfAlert, seriesOfAlerts } from "./alert-series.ts";
import { AlertStates, type Finding } from "./alert-states.ts";
import { assertDifferent, RuleEvaluator, type RuleEvaluatorDeps, withLabels } from "./rule-evaluator.ts";
import { canProduce } from "./rule-identity.ts";

/** Alerts whose templates are expanded between two turns of the event loop. */
const alertsPerTurn = 500;

/** How old the last sample of an alert may be for the alert to continue, as Prometheus's `for-outage-tolerance`. */
const outageMsMax = 3_600_000;
/** The same for an alert that receivers were told of, because they wait for its end. */
const notifiedOutageMsMax = 86_400_000;
/** After an outage this long, a query that looks back five minutes finds nothing until the senders have caught up. */
const longOutageMs = 240_000;
/** How long they get for that, in intervals and at most. No restored alert is resolved meanwhile. */
const catchUpIntervals = 4;
const catchUpMsMax = 120_000;

/** What the rule's query returned at one instant. */
interface Result {
  readonly findings: readonly Finding[];
  readonly missing: readonly string[];
  /** Whether an alert whose series is absent stays as it is. */
  readonly isPartial: boolean;
}

/**
 * Keeps the alerts of an alerting rule, and stores their states.
 *
 * Several rules may have the same name and labels, such as one threshold for each team, and an alert does not say which of them produced
 * it. So after a restart or an edit each of them inherits the alert. A rule whose query does not return an inherited alert runs the
 * queries of its namesakes, and leaves the alert to the one that returns it. It resolves the alert only when none does.
 */
export class AlertingEvaluator extends RuleEvaluator<AlertingRule> {
  readonly #states: AlertStates;
  readonly #labels: readonly (readonly [string, AlertTemplate])[];
  readonly #annotations: readonly (readonly [string, AlertTemplate])[];
  /** Keys of the alerts that came from an evaluator in this process. They are newer than what is stored. */
  #adopted = new Set<string>();
  /** Keys of the adopted and restored alerts that may belong to another rule. */
  #inherited = new Set<string>();
  #heldUntilMs = Number.NEGATIVE_INFINITY;

  constructor(rule: AlertingRule, limit: number, deps: RuleEvaluatorDeps) {
    super(rule, limit, deps);
    this.#states = new AlertStates(rule);
    this.#labels = rule.labels.map(([name, text]) => [name, new AlertTemplate(text)]);
    this.#annotations = rule.annotations.map(([name, text]) => [name, new AlertTemplate(text)]);
  }

  override adopt(alerts: readonly Alert[]): void {
    const own = alerts.filter(({ labels }) => canProduce(this.rule, labels));
    this.#adopted = keysOf(own);
    this.#inherit(own);
  }

  override async restore(atMs: number, intervalMs: number): Promise<void> {
    const afterMs = atMs - intervalMs - notifiedOutageMsMax;
    const restored: Alert[] = [];
    // These are for the notice of an end that comes before any evaluation has seen the alert. Its value is not stored.
    const known = this.#annotations.filter(
      (_, i) => !/\$value|\.Value|query/.test(this.rule.annotations[i]![1]),
    );
    for (const { alert, writtenAtMs } of await readAlerts(this.deps.store, this.rule.name, afterMs, atMs)) {
      const outageMs = atMs - writtenAtMs - intervalMs;
      if (!canProduce(this.rule, alert.labels) || this.#adopted.has(alert.labels.key)) continue;
      if (outageMs > outageMsMax && alert.notifiedAtMs === undefined) continue;
      if (outageMs > longOutageMs)
        this.#heldUntilMs = atMs + Math.min(catchUpIntervals * intervalMs, catchUpMsMax);
      if (restored.length % alertsPerTurn === alertsPerTurn - 1) await this.deps.breathe?.();
      restored.push({
        ...alert,
        annotations: new Map(await this.#expand(known, alert, atMs)),
        // The alert fires already, even if `for` has been made longer since.
        ...(alert.state === "firing" && { firedAtMs: Math.min(alert.activeAtMs + this.rule.forMs, atMs) }),
      });
    }
    this.#inherit([...restored, ...this.alerts.filter(({ labels }) => this.#adopted.has(labels.key))]);
    if (this.#inherited.size === 0 || this.#namesakes().length === 0) return;
    // The alerts are listed from now on, each under its own rule.
    const result = await this.#tryQuery(atMs);
    if (result !== undefined) await this.#leaveToNamesakes(result, atMs);
  }

  override notified(key: string, atMs: number): void {
    this.#states.notified(key, atMs);
  }

  protected override get alerts(): readonly Alert[] {
    return this.#states.alerts;
  }

  protected override async run(atMs: number, readMs: number): Promise<readonly string[]> {
    const result = await this.#query(readMs, atMs);
    assertDifferent(result.findings, "alert labels");
    if (this.#inherited.size > 0) await this.#leaveToNamesakes(result, readMs);
    const isPartial = result.isPartial || atMs < this.#heldUntilMs;
    this.#states.update(result.findings, atMs, isPartial);
    if (!isPartial) this.#inherited.clear();
    const active = this.#states.alerts.filter(({ state }) => state !== "resolved");
    if (this.limit > 0 && active.length > this.limit) {
      this.#states.clear();
      throw new Error(`exceeded limit of ${this.limit} with ${active.length} alerts`);
    }
    await this.written.write(this.#states.alerts.flatMap(samplesOfAlert), readMs);
    return result.missing;
  }

  #inherit(alerts: readonly Alert[]): void {
    this.#states.restore(alerts);
    this.#inherited = keysOf(alerts);
    this.written.forget(this.written.all);
    this.written.add(seriesOfAlerts(alerts));
  }

  #namesakes(): AlertingRule[] {
    return (this.deps.rules?.() ?? []).filter(
      (rule): rule is AlertingRule =>
        rule !== this.rule && rule.kind === "alerting" && rule.name === this.rule.name,
    );
  }

  /** Forgets the inherited alerts that belong to another rule with the same name. Their series are not ended. */
  async #leaveToNamesakes(own: Result, readMs: number): Promise<void> {
    for (const { labels } of own.findings) this.#inherited.delete(labels.key);
    for (const rule of this.#namesakes()) {
      const doubtful = this.alerts.filter(
        ({ labels }) => this.#inherited.has(labels.key) && canProduce(rule, labels),
      );
      if (doubtful.length === 0) continue;
      const result = await new AlertingEvaluator(rule, 0, this.deps).#tryQuery(readMs);
      const returned = keysOf(result?.findings ?? []);
      const keepsLonger = rule.keepFiringForMs > this.rule.keepFiringForMs;
      const theirs = doubtful.filter(
        ({ labels, keepFiringSinceMs }) =>
          returned.has(labels.key) || (keepsLonger && keepFiringSinceMs !== undefined),
      );
      for (const { labels } of theirs) this.#states.forget(labels.key);
      this.written.forget(seriesOfAlerts(theirs));
    }
  }

  /** Returns undefined for a query that fails. The rule's own evaluation reports the error. */
  #tryQuery(readMs: number): Promise<Result | undefined> {
    return this.#query(readMs).catch(() => undefined);
  }

  async #query(readMs: number, atMs: number = readMs): Promise<Result> {
    const { samples, missing, hasData } = await this.deps.store.query(this.rule.query, readMs);
    const findings: Finding[] = [];
    for (const [i, sample] of samples.entries()) {
      if (i % alertsPerTurn === alertsPerTurn - 1) await this.deps.breathe?.();
      findings.push(await this.#findingOf(sample, atMs));
    }
    const choice = this.rule.annotations.find(([name]) => name === "no_data")?.[1] ?? "resolve";
    const isHeld = !hasData && samples.length === 0 && choice !== "resolve";
    if (isHeld && choice === "fire") findings.push(await this.#noDataFinding(atMs));
    return { findings, missing, isPartial: isHeld || missing.length > 0 };
  }

  async #noDataFinding(atMs: number): Promise<Finding> {
    const finding = await this.#findingOf(
      { labels: Labels.empty.with("no_data", "true"), value: Number.NaN },
      atMs,
    );
    // The rule's own summary would speak of a value.
    return {
      ...finding,
      annotations: new Map([...finding.annotations, ["summary", `${this.rule.name} has no data`]]),
    };
  }

  async #findingOf(sample: VectorSample, atMs: number): Promise<Finding> {
    const own = withLabels(
      sample.labels.with("__name__", ""),
      await this.#expand(this.#labels, sample, atMs),
    );
    return {
      labels: own.with("alertname", this.rule.name),
      annotations: new Map(await this.#expand(this.#annotations, sample, atMs)),
      value: sample.value,
    };
  }

  /** As in Prometheus, `now` and `query` in templates use the time of the evaluation, without the group's query offset. */
  async #expand(
    templates: readonly (readonly [string, AlertTemplate])[],
    { labels, value }: Pick<VectorSample, "labels" | "value">,
    atMs: number,
  ): Promise<[string, string][]> {
    const data = { ...this.deps.settings, labels, value, nowMs: atMs };
    const query = async (text: string): Promise<readonly VectorSample[]> =>
      (await this.deps.store.query(text, atMs)).samples;
    const expanded: [string, string][] = [];
    for (const [name, template] of templates) {
      const text = template.expand(data, query);
      expanded.push([name, typeof text === "string" ? text : await text]);
    }
    return expanded;
  }
}

function keysOf(alerts: readonly Finding[]): Set<string> {
  return new Set(alerts.map(({ labels }) => labels.key));
}
