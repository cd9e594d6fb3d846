import { setTimeout as delay } from "node:timers/promises";

/** The writer's record of one report. */
interface Entry {
  readonly value: number;
  /** The start time of the write that was acknowledged, or undefined if none was. */
  acknowledgedFromMs: number | undefined;
}

/** The values read for one host, by timestamp. A timestamp has several values if the store holds duplicates. */
export type Found = ReadonlyMap<number, readonly number[]>;

/** The differences between what was read and the ledger. */
export interface Verdict {
  /** Acknowledged reports that are missing or have a wrong value. */
  readonly lost: readonly string[];
  /** Reports that are duplicated or were never written. */
  readonly doubled: readonly string[];
}

/**
 * The writer's own record of the reports that it attempted and those that were acknowledged. The store is checked against this
 * record, and never against its own statistics.
 */
export class ReportLedger {
  readonly #hosts = new Map<string, Map<number, Entry>>();
  #forgivenBeforeMs = Number.NEGATIVE_INFINITY;
  #acknowledged = 0;

  /** Reports that were acknowledged so far. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  get hostIds(): string[] {
    return [...this.#hosts.keys()];
  }

  /**
   * Resolves when the total of acknowledged reports reaches the given number.
   *
   * @throws {Error} on a timeout
   */
  async reaches(reports: number, withinMs = 300_000): Promise<void> {
    const fromMs = performance.now();
    while (this.#acknowledged < reports) {
      if (performance.now() - fromMs > withinMs)
        throw new Error(
          `only ${this.#acknowledged} of ${reports} reports were acknowledged within ${withinMs} ms`,
        );
      await delay(20);
    }
  }

  /** Records a report. Call it before the report is first sent. */
  attempt(hostId: string, timestampMs: number, value: number): void {
    const known = this.#hosts.get(hostId);
    const entry: Entry = { value, acknowledgedFromMs: undefined };
    if (known === undefined) this.#hosts.set(hostId, new Map([[timestampMs, entry]]));
    else known.set(timestampMs, entry);
  }

  /** @param begunMs - the start time of the acknowledged write */
  acknowledge(hostId: string, timestampMs: number, begunMs: number): void {
    const entry = this.#hosts.get(hostId)?.get(timestampMs);
    if (entry === undefined) throw new Error(`expected a report of ${hostId} that was attempted`);
    if (entry.acknowledgedFromMs === undefined) this.#acknowledged++;
    entry.acknowledgedFromMs = begunMs;
  }

  /** Stops requiring reports whose write began before this time, because the deployment has lost its only copy. */
  forgive(beforeMs: number): void {
    this.#forgivenBeforeMs = beforeMs;
  }

  /** Returns the timestamps of a host's reports that the store must have now. */
  requiredOf(hostId: string): number[] {
    const entries = this.#hosts.get(hostId) ?? new Map<number, Entry>();
    return [...entries].filter(([, entry]) => this.#isRequired(entry)).map(([timestampMs]) => timestampMs);
  }

  #isRequired({ acknowledgedFromMs }: Entry): boolean {
    return acknowledgedFromMs !== undefined && acknowledgedFromMs >= this.#forgivenBeforeMs;
  }

  /**
   * Compares what was read for a host with the ledger.
   *
   * @param required - the timestamps that were required when the read began; those forgiven since then are skipped
   */
  judge(hostId: string, found: Found, required: readonly number[] = this.requiredOf(hostId)): Verdict {
    const entries = this.#hosts.get(hostId) ?? new Map<number, Entry>();
    const lost: string[] = [];
    const doubled: string[] = [];
    for (const timestampMs of required) {
      const entry = entries.get(timestampMs)!;
      if (!this.#isRequired(entry)) continue;
      const values = found.get(timestampMs);
      if (values === undefined) lost.push(`${hostId}@${timestampMs}: nothing instead of ${entry.value}`);
      else if (!values.includes(entry.value))
        lost.push(`${hostId}@${timestampMs}: ${values.join(", ")} instead of ${entry.value}`);
    }
    for (const [timestampMs, values] of found) {
      const entry = entries.get(timestampMs);
      if (entry === undefined) doubled.push(`${hostId}@${timestampMs}: ${values.join(", ")}, never written`);
      else if (values.length > 1) doubled.push(`${hostId}@${timestampMs}: ${values.join(", ")}`);
    }
    return { lost, doubled };
  }
}
