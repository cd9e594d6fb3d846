import type { AlertingRule } from "../rules/rule.ts";
import { type Alert, asHeld, asResolved, noAlerts } from "./alert.ts";

/** One series of an alerting rule's query result, with the rule's labels and annotations expanded. */
export type Finding = Pick<Alert, "annotations" | "labels" | "value">;

/** How long a resolved alert is kept, so that its resolved notification can be resent. */
const resolvedKeptMs = 900_000;
/**
 * Beyond this number, the oldest resolved alerts are kept only for `surplusKeptMs`, unless their notification is still
 * pending. Otherwise a rule over short-lived hosts would retain every host of the last 15 minutes.
 */
const resolvedMax = 1_000;
const surplusKeptMs = 120_000;

/**
 * The state machine for the alerts of one rule. An alert is pending when the query first returns its series, fires after
 * `for`, and resolves once the series has been absent for `keep_firing_for`.
 */
export class AlertStates {
  readonly #rule: Pick<AlertingRule, "forMs" | "keepFiringForMs">;
  readonly #lacksSamples: ((alert: Alert) => boolean) | undefined;
  /** The alerts by `labels.key`. */
  #alerts = new Map<string, Alert>();
  /**
   * The previous occurrences of pending alerts. Such a resolved alert returns if the pending one does not fire, because a broker that
   * was cut off may have repeated its notification, and the receiver then needs its end again.
   */
  readonly #superseded = new Map<string, Alert>();

  /** @param lacksSamples - whether a firing alert is held although a complete result does not have its series */
  constructor(
    rule: Pick<AlertingRule, "forMs" | "keepFiringForMs">,
    lacksSamples?: (alert: Alert) => boolean,
  ) {
    this.#lacksSamples = lacksSamples;
    this.#rule = rule;
  }

  /** All pending, firing and recently resolved alerts. */
  get alerts(): readonly Alert[] {
    return this.#alerts.size === 0 ? noAlerts : [...this.#alerts.values()];
  }

  /** The recently resolved alerts that are pending again, and are therefore not in {@link alerts}. */
  get superseded(): readonly Alert[] {
    return this.#superseded.size === 0 ? noAlerts : [...this.#superseded.values()];
  }

  /** Returns a finding with the labels and annotations of its alert, where those are equal, so that a large result takes little memory. */
  sharing(finding: Finding): Finding {
    const known = this.#alerts.get(finding.labels.key);
    if (known === undefined) return finding;
    const { annotations } = areSame(known.annotations, finding.annotations) ? known : finding;
    return { labels: known.labels, annotations, value: finding.value };
  }

  /** Replaces all alerts with restored or inherited ones. */
  restore(alerts: readonly Alert[]): void {
    for (const alert of alerts) this.#keepPrevious(alert);
    this.#alerts = new Map(alerts.map((alert) => [alert.labels.key, alert]));
  }

  /**
   * Updates the alerts from the result of one evaluation.
   *
   * @param findings - must have distinct label sets
   * @param isPartial - whether the result may be incomplete, in which case alerts whose series is absent keep their state
   * @param startsMs - when new alerts became active, by `labels.key`. Default: now.
   */
  update(
    findings: readonly Finding[],
    atMs: number,
    isPartial: boolean,
    startsMs?: ReadonlyMap<string, number>,
  ): void {
    const found = new Set<string>();
    for (const finding of findings) {
      const { key } = finding.labels;
      found.add(key);
      const before = this.#alerts.get(key);
      const alert = this.#present(before, finding, atMs, startsMs?.get(key));
      if (alert === before) continue;
      this.#keepPrevious(alert);
      this.#alerts.set(alert.labels.key, alert);
    }
    for (const [key, alert] of this.#alerts) {
      if (found.has(key)) continue;
      const next =
        isPartial && alert.state !== "resolved"
          ? asHeld(alert)
          : this.#absent(alert.unconfirmed ? { ...alert, unconfirmed: undefined } : alert, atMs);
      if (next === undefined) this.#alerts.delete(key);
      else this.#alerts.set(key, next);
    }
    for (const [key, ended] of this.#superseded) {
      const current = this.#alerts.get(key);
      const isRecent = atMs - ended.resolvedAtMs! <= resolvedKeptMs;
      if (current === undefined && isRecent) this.#alerts.set(key, ended);
      if (current?.state !== "pending" || !isRecent) this.#superseded.delete(key);
    }
    this.#evictResolved(atMs);
  }

  /** Records that all receivers were notified of an alert's current state. `key` is its `labels.key`. */
  notified(key: string, atMs: number): void {
    const alert = this.#alerts.get(key);
    if (alert?.state === "firing") this.#alerts.set(key, { ...alert, notifiedAtMs: atMs });
    if (alert?.state === "resolved") this.#alerts.set(key, { ...alert, notifiedAtMs: undefined });
  }

  /** Removes an alert without resolving it. `key` is its `labels.key`. */
  forget(key: string): void {
    this.#alerts.delete(key);
    this.#superseded.delete(key);
  }

  clear(): void {
    this.#alerts.clear();
    this.#superseded.clear();
  }

  #keepPrevious({ labels: { key }, state, activeAtMs }: Alert): void {
    const known = state === "pending" ? this.#alerts.get(key) : undefined;
    if (known === undefined || known.state === "pending") return;
    // An alert that still fires here was resolved by another process, and a restored one carries the time of the restore.
    const ended = asResolved(known, Math.min(known.resolvedAtMs ?? activeAtMs, activeAtMs));
    this.#superseded.set(key, { ...ended, unconfirmed: undefined });
  }

  #evictResolved(atMs: number): void {
    const resolved = this.alerts.filter(({ state }) => state === "resolved");
    if (resolved.length <= resolvedMax) return;
    const surplus = resolved.sort((a, b) => b.resolvedAtMs! - a.resolvedAtMs!).slice(resolvedMax);
    for (const { labels, resolvedAtMs, notifiedAtMs } of surplus)
      if (notifiedAtMs === undefined && atMs - resolvedAtMs! > surplusKeptMs) this.#alerts.delete(labels.key);
  }

  #present(before: Alert | undefined, finding: Finding, atMs: number, startMs = atMs): Alert {
    const isOn = before !== undefined && before.state !== "resolved";
    const activeAtMs = isOn ? before.activeAtMs : startMs;
    const firedAtMs =
      (isOn ? before.firedAtMs : undefined) ?? (atMs - activeAtMs >= this.#rule.forMs ? atMs : undefined);
    const { value } = finding;
    const annotations =
      isOn && areSame(before.annotations, finding.annotations) ? before.annotations : finding.annotations;
    const state = firedAtMs !== undefined ? "firing" : "pending";
    // An alert that has not changed stays the same object, so that thousands of them cause no lasting garbage.
    const isSame =
      isOn &&
      before.state === state &&
      before.firedAtMs === firedAtMs &&
      before.annotations === annotations &&
      Object.is(before.value, value) &&
      before.keepFiringSinceMs === undefined &&
      before.unconfirmed === undefined;
    if (isSame) return before;
    return {
      labels: before?.labels ?? finding.labels,
      annotations,
      value,
      activeAtMs,
      firedAtMs,
      keepFiringSinceMs: undefined,
      resolvedAtMs: undefined,
      notifiedAtMs: isOn ? before.notifiedAtMs : undefined,
      state,
    };
  }

  #absent(alert: Alert, atMs: number): Alert | undefined {
    switch (alert.state) {
      case "pending":
        return undefined;
      case "resolved":
        return atMs - alert.resolvedAtMs! > resolvedKeptMs ? undefined : alert;
      case "firing": {
        if (this.#lacksSamples?.(alert)) return asHeld(alert);
        const keepFiringSinceMs = alert.keepFiringSinceMs ?? atMs;
        return atMs - keepFiringSinceMs < this.#rule.keepFiringForMs
          ? { ...alert, keepFiringSinceMs }
          : asResolved(alert, atMs);
      }
    }
  }
}

function areSame(a: Alert["annotations"], b: Alert["annotations"]): boolean {
  if (a.size !== b.size) return false;
  for (const [name, text] of a) if (b.get(name) !== text) return false;
  return true;
}
