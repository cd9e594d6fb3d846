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

const prime = 0x100_0000_01b3n;
const basis = 0xcbf2_9ce4_8422_2325n;
const separator = Buffer.of(0xff);

/** An alert's id from its labels, the same that Alertmanager gives it: 16 hexadecimal digits. */
export function fingerprintOf(labels: Labels): string {
  // FNV-1a over names and values.
  let hash = basis;
  for (const text of [...labels].flat()) {
    for (const byte of Buffer.concat([Buffer.from(text), separator])) {
      hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * prime);
    }
  }
  return hash.toString(16).padStart(16, "0");
}
