import type { OutgoingAlert } from "../notify/channel.ts";

/** Merges the alerts of all brokers, and bridges the time in which a rule group moves from one broker to another. */
export class MergedAlerts {
  /** The alerts of the last merge, and when a broker last reported each. */
  #last = new Map<string, { readonly alert: OutgoingAlert; readonly seenAtMs: number }>();

  /**
   * @param reported - the current alerts of all brokers that respond
   * @param holdMs - how long an alert that no broker reports is kept as unready. A firing one still inhibits others then, and the end
   *   of a resolved one is not sent, because it may have fired again.
   * @returns each firing or resolved alert once
   */
  merge(reported: readonly OutgoingAlert[], nowMs: number, holdMs: number): OutgoingAlert[] {
    const merged = new Map<string, OutgoingAlert>();
    for (const alert of reported) {
      if (alert.state === "pending") continue;
      const known = merged.get(alert.labels.key);
      if (known === undefined || precedenceOf(alert) > precedenceOf(known))
        merged.set(alert.labels.key, alert);
    }
    const before = this.#last;
    this.#last = new Map();
    for (const [key, alert] of merged) this.#last.set(key, { alert, seenAtMs: nowMs });
    for (const [key, held] of before) {
      if (merged.has(key) || nowMs - held.seenAtMs >= holdMs) continue;
      this.#last.set(key, held);
      merged.set(key, { ...held.alert, isUnready: true });
    }
    return [...merged.values()];
  }
}

/** An evaluated state wins over a restored one, and then a firing alert wins over a resolved one. */
function precedenceOf({ state, isUnready }: OutgoingAlert): number {
  return (isUnready ? 0 : 2) + (state === "firing" ? 1 : 0);
}
