import { Labels, type VectorSample } from "@mon/promql";
import type { AlertingRule } from "../rules/rule.ts";
import { isStarterRule } from "../starter-rules/identity.ts";
import { asContinued, withTargetLabels } from "../starter-rules/target-labels.ts";
import { AlertTemplate } from "../template/alert-template.ts";
import { type Alert, asHeld } from "./alert.ts";
import { readAlerts, type StoredAlert, samplesOfAlerts, seriesOfAlerts } from "./alert-series.ts";
import { AlertStates, type Finding } from "./alert-states.ts";
import { isLater, latestState } from "./latest-state.ts";
import {
  assertDifferent,
  type RestoreTimes,
  RuleEvaluator,
  type RuleEvaluatorDeps,
  type RuleStatus,
  withLabels,
} from "./rule-evaluator.ts";
import { canProduce } from "./rule-identity.ts";

/** Number of alerts whose templates are expanded before yielding to the event loop. */
const alertsPerTurn = 500;

/** Maximum age of an alert's last sample for the alert to be restored, like Prometheus's `for-outage-tolerance`. */
const outageMsMax = 3_600_000;
/** A longer limit for alerts that receivers were notified of, because they still expect a resolved notification. */
const notifiedOutageMsMax = 86_400_000;
/** After an outage this long, a query that looks back five minutes finds nothing until senders and recording rules have caught up. */
const longOutageMs = 240_000;
/** The time that they get to catch up: this many intervals, capped at `catchUpMsMax`. No alert resolves during it. */
const catchUpIntervals = 4;
const catchUpMsMax = 120_000;
/** The most queries with which pending alerts are checked for the time in which the rule was not evaluated. */
const gapQueriesMax = 8;
/** The most skipped evaluations that count towards the `for` of a new alert. */
const pauseQueriesMax = 20;

/** The result of one evaluation of the rule's query. */
interface Result {
  readonly findings: readonly Finding[];
  readonly missing: readonly string[];
  readonly hasData: boolean;
  /** Whether the result may be incomplete, so that alerts whose series is absent keep their state. */
  readonly isPartial: boolean;
}

/**
 * Keeps the alerts of an alerting rule, and stores their states.
 *
 * Several rules may have the same name and labels, such as one threshold for each team, and an alert does not record which
 * of them produced it. After a restart or an edit, each of these rules therefore inherits the alert. If a rule's query does
 * not return an inherited alert, the rule runs the queries of the other rules with its name and leaves the alert to the one
 * that returns it. It resolves the alert only if none does.
 */
export class AlertingEvaluator extends RuleEvaluator<AlertingRule> {
  readonly #states: AlertStates;
  readonly #labels: readonly (readonly [string, AlertTemplate])[];
  readonly #annotations: readonly (readonly [string, AlertTemplate])[];
  /** Keys of the adopted and restored alerts that may belong to another rule. */
  #inherited = new Set<string>();
  #heldUntilMs = Number.NEGATIVE_INFINITY;
  /** The time of the last known evaluation, by any process. */
  #evaluatedAtMs = Number.NEGATIVE_INFINITY;
  /** Set from a restore until the next evaluation. */
  #restore: RestoreTimes | undefined;

  constructor(rule: AlertingRule, limit: number, deps: RuleEvaluatorDeps) {
    super(rule, limit, deps);
    this.#states = new AlertStates(rule, ({ labels }) => deps.lacksSamples?.(rule, labels) ?? false);
    this.#labels = rule.labels.map(([name, text]) => [name, new AlertTemplate(text)]);
    this.#annotations = rule.annotations.map(([name, text]) => [name, new AlertTemplate(text)]);
  }

  override get status(): RuleStatus {
    const { superseded } = this.#states;
    return superseded.length === 0 ? super.status : { ...super.status, superseded };
  }

  override adopt(alerts: readonly Alert[]): void {
    const known = new Map(this.alerts.map((alert) => [alert.labels.key, alert]));
    for (const alert of alerts) {
      const own = known.get(alert.labels.key);
      const isNews = own === undefined || own.unconfirmed === "restored" || isLater(alert, own);
      if (isNews && canProduce(this.rule, alert.labels)) known.set(alert.labels.key, asHeld(alert));
    }
    this.#inherit([...known.values()]);
  }

  override adoptReported(): void {
    this.adopt(this.deps.reportedAlerts?.(this.rule.name) ?? []);
  }

  override async restore(times: RestoreTimes): Promise<number> {
    const { atMs, intervalMs, offsetMs } = times;
    const afterMs = atMs - intervalMs - notifiedOutageMsMax;
    const { store, openSinceMs } = this.deps;
    const { alerts, endedAtMs } = await readAlerts(store, this.rule.name, afterMs, atMs, openSinceMs);
    const stored = await this.#ownOf(alerts, times);
    const latest = new Map<string, Alert | undefined>(Array.from(stored, ([key, { alert }]) => [key, alert]));
    // The result of an earlier restore is discarded, because it may have read an outdated copy.
    for (const known of this.alerts.filter(({ unconfirmed }) => unconfirmed !== "restored")) {
      const { key } = known.labels;
      const endMs = endedAtMs.get(key);
      latest.set(key, latestState(known, stored.get(key), endMs && endMs + offsetMs));
    }
    this.written.forget(this.written.all);
    this.written.add(seriesOfAlerts(Array.from(stored.values(), ({ alert }) => alert)));
    this.#inherit([...latest.values()].filter((alert) => alert !== undefined));
    this.#restore = times;
    if (this.#inherited.size === 0 || this.#sameNameRules().length === 0) return this.#evaluatedAtMs;
    // The API can list the alerts before the first evaluation, so each is assigned to its own rule now.
    const result = await this.#tryQuery(atMs);
    if (result !== undefined) await this.#dropAlertsOfOtherRules(result, atMs);
    return this.#evaluatedAtMs;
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
    const isLarge = result.findings.length > alertsPerTurn;
    if (isLarge) await this.deps.breathe?.();
    if (this.#inherited.size > 0) await this.#dropAlertsOfOtherRules(result, readMs);
    if (this.#restore !== undefined) await this.#checkGap({ ...this.#restore, atMs });
    const startsMs = this.#restore && (await this.#startsInPause(result, { ...this.#restore, atMs }));
    const findings = await this.#withTargetLabels(result.findings, readMs);
    if (isLarge) await this.deps.breathe?.();
    this.assertNotHeld();
    this.#restore = undefined;
    this.#evaluatedAtMs = atMs;
    // With `no_data`, even a complete result may keep the alerts that it lacks.
    if (result.isPartial && result.missing.length === 0) this.#trustRestored();
    const isPartial = result.isPartial || atMs < this.#heldUntilMs;
    this.#states.update(findings, atMs, isPartial, startsMs);
    // An alert that is held for its lack of samples may still belong to another rule.
    if (!isPartial)
      this.#inherited = keysOf(
        this.alerts.filter(({ labels, unconfirmed }) => unconfirmed && this.#inherited.has(labels.key)),
      );
    // The time to catch up must not let `for` continue through a result that contradicts the alert.
    else if (!result.isPartial && result.hasData)
      this.#states.restore(
        this.alerts.filter(({ state, unconfirmed }) => state !== "pending" || !unconfirmed),
      );
    const active = this.#states.alerts.filter(({ state }) => state !== "resolved");
    if (this.limit > 0 && active.length > this.limit) {
      this.#states.clear();
      throw new Error(`exceeded limit of ${this.limit} with ${active.length} alerts`);
    }
    await this.written.write(samplesOfAlerts(this.alerts), readMs);
    return result.missing;
  }

  /** Lets restored alerts be sent during the hold if a complete result still has them. No state changes. */
  protected override async runHeld(atMs: number, readMs: number): Promise<void> {
    const isWaiting = ({ state, unconfirmed }: Alert): boolean =>
      state === "firing" && unconfirmed === "restored";
    if (!this.alerts.some(isWaiting)) return;
    const result = await this.#tryQuery(readMs, atMs);
    if (result === undefined || result.isPartial) return;
    const continued = asContinued(this.rule, result.findings, this.alerts);
    const findings = new Map(continued.map((finding) => [finding.labels.key, finding]));
    this.#replace((alert) => {
      const finding = findings.get(alert.labels.key);
      return finding && isWaiting(alert) ? { ...alert, ...finding, unconfirmed: "held" } : alert;
    });
  }

  /** A rule that keeps failing would never confirm its alerts, and they must still be sent. */
  protected override failed(): void {
    this.#trustRestored();
  }

  #trustRestored(): void {
    this.#replace((alert) =>
      alert.unconfirmed ? { ...alert, unconfirmed: alert.state === "resolved" ? undefined : "held" } : alert,
    );
  }

  /** Returns the stored alerts that this rule continues, by `labels.key`, and notes how long ago they were evaluated. */
  async #ownOf(
    stored: readonly StoredAlert[],
    { atMs, intervalMs, offsetMs }: RestoreTimes,
  ): Promise<Map<string, StoredAlert>> {
    const own = new Map<string, StoredAlert>();
    // These annotations serve if the alert resolves before its first evaluation. The value is not stored, so templates that
    // use it or run queries are skipped.
    const known = this.#annotations.filter(
      (_, i) => !/\$value|\.Value|query/.test(this.rule.annotations[i]![1]),
    );
    for (const { alert, writtenAtMs: sampleMs } of stored) {
      const writtenAtMs = sampleMs + offsetMs;
      const outageMs = atMs - writtenAtMs - intervalMs;
      if (!canProduce(this.rule, alert.labels)) continue;
      if (outageMs > outageMsMax && alert.notifiedAtMs === undefined) continue;
      if (outageMs > longOutageMs)
        this.#heldUntilMs = atMs + Math.min(catchUpIntervals * intervalMs, catchUpMsMax);
      this.#evaluatedAtMs = Math.max(this.#evaluatedAtMs, writtenAtMs);
      if (own.size % alertsPerTurn === alertsPerTurn - 1) await this.deps.breathe?.();
      const restored: Alert = {
        ...alert,
        unconfirmed: "restored",
        annotations: new Map(await this.#expand(known, alert, atMs)),
        // The alert is already firing and stays so, even if `for` has been increased since. Older releases did not store the time.
        ...(alert.firedAtMs === alert.activeAtMs &&
          alert.state === "firing" && { firedAtMs: Math.min(alert.activeAtMs + this.rule.forMs, atMs) }),
      };
      own.set(alert.labels.key, { alert: restored, writtenAtMs });
    }
    return own;
  }

  /**
   * Restarts `for` if the condition of a pending alert was false while no process evaluated the rule. Otherwise two spikes, before and
   * after an outage, would fire the alert.
   */
  async #checkGap({ atMs, intervalMs, offsetMs }: RestoreTimes): Promise<void> {
    if (!this.alerts.some(({ state }) => state === "pending")) return;
    const fromMs = Math.max(this.#evaluatedAtMs, atMs - this.rule.forMs - intervalMs);
    const stepMs = intervalMs * Math.max(1, Math.ceil((atMs - fromMs) / intervalMs / gapQueriesMax));
    for (let missedMs = fromMs + stepMs; missedMs < atMs; missedMs += stepMs) {
      const result = await this.#tryQuery(missedMs - offsetMs, missedMs);
      if (result === undefined || result.isPartial || !result.hasData) continue;
      const found = keysOf(asContinued(this.rule, result.findings, this.alerts));
      const activeAtMs = Math.min(missedMs + stepMs, atMs);
      this.#replace((alert) =>
        alert.state === "pending" && alert.activeAtMs <= missedMs && !found.has(alert.labels.key)
          ? { ...alert, activeAtMs }
          : alert,
      );
    }
  }

  /** Returns since when the conditions of new alerts have held, by `labels.key`, for those that began while rules were paused. */
  async #startsInPause(
    { findings }: Result,
    { atMs, intervalMs, offsetMs }: RestoreTimes,
  ): Promise<Map<string, number>> {
    const startsMs = new Map<string, number>();
    const pausedAtMs = this.deps.pausedAtMs?.();
    if (pausedAtMs === undefined || isStarterRule(this.rule)) return startsMs;
    // A restored resolved alert carries the time of the restore, but it had ended by the last evaluation.
    const endOf = ({ resolvedAtMs, unconfirmed }: Alert): number =>
      resolvedAtMs !== undefined && unconfirmed === "restored" ? this.#evaluatedAtMs : (resolvedAtMs ?? atMs);
    const known = new Map(this.alerts.map((alert) => [alert.labels.key, endOf(alert)]));
    const steps = Math.min(pauseQueriesMax, Math.ceil(this.rule.forMs / intervalMs));
    let keys = [...keysOf(findings)];
    for (let step = 1; step <= steps; step++) {
      const missedMs = atMs - step * intervalMs;
      keys = keys.filter((key) => missedMs > Math.max(pausedAtMs, known.get(key) ?? pausedAtMs));
      const result = keys.length > 0 ? await this.#tryQuery(missedMs - offsetMs, missedMs) : undefined;
      // Samples that a sender could not buffer are absent, which says nothing about that time.
      if (result === undefined || result.isPartial || !result.hasData) break;
      const found = keysOf(result.findings);
      keys = keys.filter((key) => found.has(key));
      for (const key of keys) startsMs.set(key, missedMs);
    }
    return startsMs;
  }

  #replace(next: (alert: Alert) => Alert): void {
    this.#states.restore(this.alerts.map(next));
  }

  #inherit(alerts: readonly Alert[]): void {
    this.#states.restore(alerts);
    this.#inherited = keysOf(alerts);
    this.written.add(seriesOfAlerts(alerts));
  }

  async #withTargetLabels(findings: readonly Finding[], readMs: number): Promise<readonly Finding[]> {
    const { targetLabels } = this.deps;
    if (targetLabels === undefined || !isStarterRule(this.rule)) return findings;
    const state = { alerts: this.alerts, sameNameRules: this.#sameNameRules(), targetLabels };
    return await withTargetLabels(findings, state, readMs);
  }

  #sameNameRules(): AlertingRule[] {
    return (this.deps.rules?.() ?? []).filter(
      (rule): rule is AlertingRule =>
        rule !== this.rule && rule.kind === "alerting" && rule.name === this.rule.name,
    );
  }

  /** Forgets the inherited alerts that belong to another rule with the same name. Their series are not ended. */
  async #dropAlertsOfOtherRules(own: Result, readMs: number): Promise<void> {
    for (const { labels } of own.findings) this.#inherited.delete(labels.key);
    for (const rule of this.#sameNameRules()) {
      const ambiguous = this.alerts.filter(
        ({ labels }) => this.#inherited.has(labels.key) && canProduce(rule, labels),
      );
      if (ambiguous.length === 0) continue;
      const result = await new AlertingEvaluator(rule, 0, this.deps).#tryQuery(readMs);
      const returned = keysOf(asContinued(rule, result?.findings ?? [], ambiguous));
      const keepsLonger = rule.keepFiringForMs > this.rule.keepFiringForMs;
      const theirs = ambiguous.filter(
        ({ labels, keepFiringSinceMs }) =>
          returned.has(labels.key) || (keepsLonger && keepFiringSinceMs !== undefined),
      );
      for (const { labels } of theirs) this.#states.forget(labels.key);
      this.written.forget(seriesOfAlerts(theirs));
    }
  }

  /** Returns undefined for a query that fails. The rule's own evaluation reports the error. */
  #tryQuery(readMs: number, atMs: number = readMs): Promise<Result | undefined> {
    return this.#query(readMs, atMs).catch(() => undefined);
  }

  async #query(readMs: number, atMs: number): Promise<Result> {
    const { samples, missing, hasData, cost } = await this.queryAt(readMs);
    this.noteCost(cost);
    const findings: Finding[] = [];
    for (const [i, sample] of samples.entries()) {
      if (i % alertsPerTurn === alertsPerTurn - 1) await this.deps.breathe?.();
      findings.push(this.#states.sharing(await this.#findingOf(sample, atMs)));
    }
    const choice = this.rule.annotations.find(([name]) => name === "no_data")?.[1] ?? "resolve";
    const isHeld = !hasData && samples.length === 0 && choice !== "resolve";
    if (isHeld && choice === "fire") findings.push(await this.#noDataFinding(atMs));
    return { findings, missing, hasData, isPartial: isHeld || missing.length > 0 };
  }

  async #noDataFinding(atMs: number): Promise<Finding> {
    const finding = await this.#findingOf(
      { labels: Labels.empty.with("no_data", "true"), value: Number.NaN },
      atMs,
    );
    // The rule's own summary is replaced, because it would describe a value that does not exist.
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
      // As in Prometheus, only templates see a native histogram.
      value: sample.histogram === undefined ? sample.value : 0,
    };
  }

  /** As in Prometheus, `now` and `query` in templates use the time of the evaluation, without the group's query offset. */
  async #expand(
    templates: readonly (readonly [string, AlertTemplate])[],
    { labels, value, histogram }: VectorSample,
    atMs: number,
  ): Promise<[string, string][]> {
    const data = { ...this.deps.settings, labels, value, histogram, nowMs: atMs };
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
