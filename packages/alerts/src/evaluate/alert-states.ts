import type { AlertingRule } from "../rules/rule.ts";
import type { Alert } from "./alert.ts";

/** A series that an alerting rule's query gave, as an alert shows it. */
export type Finding = Pick<Alert, "annotations" | "labels" | "value">;

/** How long a resolved alert is kept, so that a notice of its end can be sent again. */
const resolvedKeptMs = 900_000;
/**
 * Beyond this number, the oldest resolved alerts are kept for a shorter time, unless their notice is still owed. Otherwise a rule over
 * hosts that come and go would keep every host of the last quarter of an hour.
 */
const resolvedMax = 1_000;
const surplusKeptMs = 120_000;

/**
 * The alerts of one rule and how their states follow from what its query gives: pending, firing after `for`, resolved once the series has
 * been gone for `keep_firing_for`.
 */
export class AlertStates {
  readonly #rule: Pick<AlertingRule, "forMs" | "keepFiringForMs">;
  /** By the key of their labels. */
  #alerts = new Map<string, Alert>();

  constructor(rule: Pick<AlertingRule, "forMs" | "keepFiringForMs">) {
    this.#rule = rule;
  }

  /** All that are pending, firing, or resolved of late. */
  get alerts(): readonly Alert[] {
    return [...this.#alerts.values()];
  }

  /** Begins with alerts that another process has left. */
  restore(alerts: readonly Alert[]): void {
    this.#alerts = new Map(alerts.map((alert) => [alert.labels.key, alert]));
  }

  /**
   * Takes what the query gave at an instant.
   *
   * @param findings - no two with the same labels
   * @param isPartial - whether series may be missing that are there: then an alert whose series is missing stays as it is
   */
  update(findings: readonly Finding[], atMs: number, isPartial: boolean): void {
    const found = new Set<string>();
    for (const finding of findings) {
      const { key } = finding.labels;
      found.add(key);
      this.#alerts.set(key, this.#present(this.#alerts.get(key), finding, atMs));
    }
    for (const [key, alert] of this.#alerts) {
      if (found.has(key) || (isPartial && alert.state !== "resolved")) continue;
      const next = this.#absent(alert, atMs);
      if (next === undefined) this.#alerts.delete(key);
      else this.#alerts.set(key, next);
    }
    this.#evictResolved(atMs);
  }

  /** Notes that all receivers were told that an alert fires, or that it has ended. @param key - of its labels */
  notified(key: string, atMs: number): void {
    const alert = this.#alerts.get(key);
    if (alert?.state === "firing") this.#alerts.set(key, { ...alert, notifiedAtMs: atMs });
    if (alert?.state === "resolved") this.#alerts.set(key, { ...alert, notifiedAtMs: undefined });
  }

  /** Removes an alert without resolving it. @param key - of its labels */
  forget(key: string): void {
    this.#alerts.delete(key);
  }

  clear(): void {
    this.#alerts.clear();
  }

  #evictResolved(atMs: number): void {
    const resolved = this.alerts.filter(({ state }) => state === "resolved");
    if (resolved.length <= resolvedMax) return;
    const surplus = resolved.sort((a, b) => b.resolvedAtMs! - a.resolvedAtMs!).slice(resolvedMax);
    for (const { labels, resolvedAtMs, notifiedAtMs } of surplus)
      if (notifiedAtMs === undefined && atMs - resolvedAtMs! > surplusKeptMs) this.#alerts.delete(labels.key);
  }

  #present(before: Alert | undefined, finding: Finding, atMs: number): Alert {
    const isOn = before !== undefined && before.state !== "resolved";
    const activeAtMs = isOn ? before.activeAtMs : atMs;
    const firedAtMs =
      (isOn ? before.firedAtMs : undefined) ?? (atMs - activeAtMs >= this.#rule.forMs ? atMs : undefined);
    return {
      ...finding,
      activeAtMs,
      firedAtMs,
      keepFiringSinceMs: undefined,
      resolvedAtMs: undefined,
      notifiedAtMs: isOn ? before.notifiedAtMs : undefined,
      state: firedAtMs !== undefined ? "firing" : "pending",
    };
  }

  #absent(alert: Alert, atMs: number): Alert | undefined {
    switch (alert.state) {
      case "pending":
        return undefined;
      case "resolved":
        return atMs - alert.resolvedAtMs! > resolvedKeptMs ? undefined : alert;
      case "firing": {
        const keepFiringSinceMs = alert.keepFiringSinceMs ?? atMs;
        return atMs - keepFiringSinceMs < this.#rule.keepFiringForMs
          ? { ...alert, keepFiringSinceMs }
          : { ...alert, state: "resolved", keepFiringSinceMs: undefined, resolvedAtMs: atMs };
      }
    }
  }
}
