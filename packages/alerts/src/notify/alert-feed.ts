import type { Alert } from "../evaluate/alert.ts";

/** The state in which an alert was last sent, and when. */
interface Sent {
  readonly state: Alert["state"];
  readonly activeAtMs: number;
  readonly atMs: number;
}

/**
 * Decides which alerts to send to an Alertmanager: new ones, resolved ones, and periodically those that still fire, because
 * Alertmanager resolves alerts that are not refreshed. Alerts that could not be sent remain due.
 */
export class AlertFeed {
  readonly #repeatMs: number;
  #sent = new Map<string, Sent>();

  /** @param repeatMs - how often an unchanged alert is resent */
  constructor(repeatMs: number) {
    this.#repeatMs = repeatMs;
  }

  /** Returns the alerts that should be sent now. `alerts` must contain all current alerts. */
  due(alerts: readonly Alert[], nowMs: number): Alert[] {
    const known = new Set(alerts.map(({ labels }) => labels.key));
    for (const key of this.#sent.keys()) if (!known.has(key)) this.#sent.delete(key);
    return alerts.filter(({ labels, state, activeAtMs }) => {
      const last = this.#sent.get(labels.key);
      if (state === "pending") return false;
      // Even a resolved alert that was never sent from here is due, because another broker may have sent it as firing.
      if (last === undefined) return true;
      const isChanged = last.state !== state || (state === "firing" && last.activeAtMs !== activeAtMs);
      return isChanged || nowMs - last.atMs >= this.#repeatMs;
    });
  }

  /** Returns whether the alert has been sent in its current state. */
  hasTold({ labels, state }: Alert): boolean {
    return this.#sent.get(labels.key)?.state === state;
  }

  /** Records that Alertmanager accepted these alerts from {@link due}. */
  sent(alerts: readonly Alert[], nowMs: number): void {
    for (const { labels, state, activeAtMs } of alerts)
      this.#sent.set(labels.key, { state, activeAtMs, atMs: nowMs });
  }
}
