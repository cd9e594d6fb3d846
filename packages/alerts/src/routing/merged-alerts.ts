import { isLater } from "../evaluate/latest-state.ts";
import type { OutgoingAlert } from "../notify/channel.ts";
import { replacesStarterAlert } from "../starter-rules/identity.ts";

/** Merges the alerts of all brokers, and bridges the time in which a rule group moves from one broker to another. */
export class MergedAlerts {
  /** The alerts of the last merge, and when a broker last reported each. */
  #last = new Map<string, { readonly alert: OutgoingAlert; readonly seenAtMs: number }>();
  /** An index of `#last`, which is built on demand. */
  #byName: Map<string, OutgoingAlert[]> | undefined;

  /** Returns the ready alerts with a name, as they were last reported. A broker that takes over their rule continues with them. */
  named(name: string): readonly OutgoingAlert[] {
    this.#byName ??= Map.groupBy(
      Array.from(this.#last.values(), ({ alert }) => alert).filter(({ isUnready }) => !isUnready),
      ({ labels }) => labels.get("alertname"),
    );
    return this.#byName.get(name) ?? [];
  }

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
      if (known === undefined || takesPrecedence(alert, known)) merged.set(alert.labels.key, alert);
    }
    const before = this.#last;
    this.#last = new Map();
    this.#byName = undefined;
    for (const [key, alert] of merged) this.#last.set(key, { alert, seenAtMs: nowMs });
    for (const [key, held] of before) {
      if (nowMs - held.seenAtMs >= holdMs) continue;
      const current = merged.get(key);
      if (current === undefined || (current.isUnready && !held.alert.isUnready)) this.#last.set(key, held);
      if (current === undefined) merged.set(key, { ...held.alert, isUnready: true });
    }
    return [...merged.values()];
  }
}

/** An evaluated state wins over a held one, and that over an unready one. Of two held states the later wins, and otherwise a firing one. */
function takesPrecedence(a: OutgoingAlert, b: OutgoingAlert): boolean {
  if (Boolean(a.isUnready) !== Boolean(b.isUnready)) return !a.isUnready;
  const [isHeldA, isHeldB] = [a.unconfirmed === "held", b.unconfirmed === "held"];
  if (isHeldA !== isHeldB) return isHeldB;
  return isHeldA
    ? isLater(a, b)
    : (a.state === "firing" && b.state !== "firing") || replacesStarterAlert(a, b);
}
