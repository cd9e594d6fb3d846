import type { Alert } from "../evaluate/alert.ts";

/** What was sent last of an alert. */
interface Sent {
  readonly state: Alert["state"];
  readonly activeAtMs: number;
  readonly atMs: number;
}

/**
 * Says which alerts an Alertmanager has to hear of: new ones, ended ones, and from time to time those that still fire, for it takes an
 * alert of which it hears no more for ended. What could not be sent is due again.
 */
export class AlertFeed {
  readonly #repeatMs: number;
  #sent = new Map<string, Sent>();

  /** @param repeatMs - how often an alert is sent that has not changed */
  constructor(repeatMs: number) {
    this.#repeatMs = repeatMs;
  }

  /** @param alerts - all that there are */
  due(alerts: readonly Alert[], nowMs: number): Alert[] {
    const known = new Set(alerts.map(({ labels }) => labels.key));
    for (const key of this.#sent.keys()) if (!known.has(key)) this.#sent.delete(key);
    return alerts.filter(({ labels, state, activeAtMs }) => {
      const last = this.#sent.get(labels.key);
      if (state === "pending") return false;
      // Another broker may have sent it, so the end of one that was never sent here matters, too.
      if (last === undefined) return true;
      const isChanged = last.state !== state || (state === "firing" && last.activeAtMs !== activeAtMs);
      return isChanged || nowMs - last.atMs >= this.#repeatMs;
    });
  }

  /** Whether it was sent that an alert fires or, of a resolved one, that it has ended. */
  hasTold({ labels, state }: Alert): boolean {
    return this.#sent.get(labels.key)?.state === state;
  }

  /** Notes alerts of {@link due} that were taken. */
  sent(alerts: readonly Alert[], nowMs: number): void {
    for (const { labels, state, activeAtMs } of alerts)
      this.#sent.set(labels.key, { state, activeAtMs, atMs: nowMs });
  }
}
