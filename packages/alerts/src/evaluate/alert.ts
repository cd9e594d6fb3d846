import type { Labels } from "@mon/promql";

/** An alert of a rule: one for each series that the rule's query gives. */
export interface Alert {
  /** With `alertname`; no other alert of the rule has the same. */
  readonly labels: Labels;
  /** By name; some may be empty. */
  readonly annotations: ReadonlyMap<string, string>;
  /** `pending` until its rule's `for` is over. */
  readonly state: "pending" | "firing" | "resolved";
  /** Of the series when it was last there. */
  readonly value: number;
  /** Since when the series is there. */
  readonly activeAtMs: number;
  /** Since when it fires; undefined for one that never has. */
  readonly firedAtMs: number | undefined;
  /** Since when the series is gone, where the alert goes on firing because of `keep_firing_for`. */
  readonly keepFiringSinceMs: number | undefined;
  readonly resolvedAtMs: number | undefined;
  /** When the last receiver was told that it fires; undefined before, and again once all were told of its end. */
  readonly notifiedAtMs: number | undefined;
}

/** An alert's id from its labels, the same that Alertmanager gives it: 16 hexadecimal digits. */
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
