import { type AlertPost, applyPost, bytesOf, mergeCopies, type PostedAlert } from "./posted-alert.ts";

/** The limits on all posted alerts together. */
export const postedLimits = { alerts: 10_000, bytes: 16_777_216 } as const;

/** How long an alert is kept after its end, so that the end reaches all brokers and receivers. */
const endedKeptMs = 900_000;
/** In a full table, an alert may be evicted this long after its end. The dispatcher has seen the end by then. */
const endedKeptMsMin = 10_000;
/** Brokers that cannot reach each other may each fill their table, so copies may exceed the limits by this factor. */
const copiesFactor = 2;

interface Row {
  readonly alert: PostedAlert;
  readonly bytes: number;
  readonly revision: number;
}

/** The alerts that other programs have posted to any broker. Tables can be merged in any order, because the later post wins. */
export class PostedTable {
  /** The rows by the key of their labels, the least recently changed first. */
  readonly #rows = new Map<string, Row>();
  #bytes = 0;
  #revision = 0;

  /** Increases with each alert that is added, changed or removed. */
  get revision(): number {
    return this.#revision;
  }

  /** Returns the alerts that changed after a {@link revision}; all of them for 0. */
  since(revision: number): PostedAlert[] {
    if (revision === this.#revision) return [];
    return [...this.#rows.values()].filter((row) => row.revision > revision).map(({ alert }) => alert);
  }

  /** Applies posts, and returns the results of those that fit within the limits. */
  post(posts: readonly AlertPost[], nowMs: number): PostedAlert[] {
    const ended = this.#endedKeys(nowMs);
    return posts.flatMap((post) => {
      const known = this.#rows.get(post.labels.key)?.alert;
      const alert = applyPost(known, post, nowMs);
      // A full table must still renew and resolve its alerts, even if their annotations have grown.
      return this.#put(alert, known === undefined ? 1 : copiesFactor, ended) ? [alert] : [];
    });
  }

  /** Adds the alerts of another process, except those of which this table has a later version. */
  merge(alerts: readonly PostedAlert[], nowMs: number): void {
    const ended = this.#endedKeys(nowMs);
    for (const alert of alerts) {
      const known = this.#rows.get(alert.labels.key)?.alert;
      const merged = known === undefined ? alert : mergeCopies(known, alert);
      if (merged !== known) this.#put(merged, copiesFactor, ended);
    }
  }

  /** Drops the alerts of which every version ended some time ago. */
  prune(nowMs: number): void {
    for (const [key, { alert }] of this.#rows)
      if (nowMs - Math.max(alert.endsAtMsMax, alert.updatedAtMs) > endedKeptMs) this.delete(key);
  }

  /** Removes an alert from this table only. */
  delete(key: string): void {
    this.#bytes -= this.#rows.get(key)?.bytes ?? 0;
    if (this.#rows.delete(key)) this.#revision++;
  }

  /** Stores an alert, and evicts ended ones if it needs their space. Returns false if it does not fit. */
  #put(alert: PostedAlert, limitFactor: number, ended: Iterator<string>): boolean {
    const { key } = alert.labels;
    const bytes = bytesOf(alert);
    while (
      this.#rows.size + (this.#rows.has(key) ? 0 : 1) > limitFactor * postedLimits.alerts ||
      this.#bytes + bytes - (this.#rows.get(key)?.bytes ?? 0) > limitFactor * postedLimits.bytes
    ) {
      const evicted = ended.next();
      if (evicted.done) return false;
      this.delete(evicted.value);
    }
    this.delete(key);
    this.#rows.set(key, { alert, bytes, revision: ++this.#revision });
    this.#bytes += bytes;
    return true;
  }

  *#endedKeys(nowMs: number): Generator<string> {
    for (const [key, { alert }] of this.#rows)
      if (nowMs - Math.max(alert.endsAtMs, alert.updatedAtMs) > endedKeptMsMin) yield key;
  }
}
