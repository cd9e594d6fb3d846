import type { Labels } from "@mon/promql";
import type { PostedAlert } from "../posted/posted-alert.ts";

/** An alert. A rule has one for each series that its query returns. */
export interface Alert {
  /** The alert's labels, including `alertname`. They are unique within the rule. */
  readonly labels: Labels;
  /** If external labels were added to `labels`, these are the labels without them, which identify the alert in mon. */
  readonly ruleLabels?: Labels;
  /** Set if another program has posted the alert. It then has no rule, and is sent with its labels unchanged. */
  readonly posted?: PostedAlert;
  /** The expanded annotations by name. Values may be empty. */
  readonly annotations: ReadonlyMap<string, string>;
  /** An alert is `pending` until its rule's `for` duration has passed. */
  readonly state: "pending" | "firing" | "resolved";
  /** The value of the series when the query last returned it. */
  readonly value: number;
  /** When the alert became active, which is when the query first returned its series. */
  readonly activeAtMs: number;
  /** When the alert started firing, or undefined if it never fired. */
  readonly firedAtMs: number | undefined;
  /** When the series disappeared, if the alert is still firing only because of `keep_firing_for`. */
  readonly keepFiringSinceMs: number | undefined;
  readonly resolvedAtMs: number | undefined;
  /** When all receivers had been notified that it fires. It is cleared once they were all notified that it is resolved. */
  readonly notifiedAtMs: number | undefined;
  /**
   * Set while no current result supports the state. A `held` alert has the state of an earlier evaluation. A `restored` one is known
   * only from stored series, which may be an outdated copy.
   */
  readonly unconfirmed?: "held" | "restored" | undefined;
}

/** Marks an alert as held, unless it is unconfirmed already. */
export function asHeld(alert: Alert): Alert {
  return alert.unconfirmed === undefined ? { ...alert, unconfirmed: "held" } : alert;
}

/** Returns an alert's id: the fingerprint of its labels as Alertmanager computes it, in 16 hexadecimal digits. */
export function fingerprintOf(labels: Labels): string {
  // This is the 64-bit FNV-1a hash in two halves, because BigInt is too slow for lists of alerts. Its prime is 2^40 + 0x1b3.
  let [high, low] = [0xcbf2_9ce4, 0x8422_2325];
  const add = (byte: number): void => {
    const mixed = (low ^ byte) >>> 0;
    const product = mixed * 0x1b3;
    high = (Math.imul(high, 0x1b3) + (mixed << 8) + Math.floor(product / 2 ** 32)) >>> 0;
    low = product >>> 0;
  };
  for (const text of [...labels].flat()) {
    for (const byte of Buffer.from(text)) add(byte);
    add(0xff);
  }
  return [high, low].map((half) => half.toString(16).padStart(8, "0")).join("");
}

/** Returns a firing alert as one that has ended at a time. */
export function asResolved(alert: Alert, resolvedAtMs: number): Alert {
  return { ...alert, state: "resolved", keepFiringSinceMs: undefined, resolvedAtMs };
}

export const noAlerts: readonly Alert[] = [];
