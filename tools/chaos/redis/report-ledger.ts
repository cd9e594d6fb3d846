import { setTimeout as delay } from "node:timers/promises";

/** What a writer made of one report. */
interface Entry {
  readonly value: number;
  /** When the write began that was acknowledged first; undefined before. */
  acknowledgedFromMs: number | undefined;
}

/** What was read of one host: the values of each instant, more than one where the store has it twice. */
export type Found = ReadonlyMap<number, readonly number[]>;

/** What is wrong with what was read. */
export interface Verdict {
  /** Acknowledged and not there, or not as it was written. */
  readonly lost: readonly string[];
  /** There more than once, or never written. */
  readonly doubled: readonly string[];
}

/**
 * The writer's own record of reports: what it tried to store and what was acknowledged. The store is judged by it, and by
 * nothing that the store says of itself.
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

  /** Resolves when so many reports have been acknowledged in all. @throws {Error} too late */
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

  /** To be called before a report is sent for the first time. */
  attempt(hostId: string, timestampMs: number, value: number): void {
    const known = this.#hosts.get(hostId);
    const entry: Entry = { value, acknowledgedFromMs: undefined };
    if (known === undefined) this.#hosts.set(hostId, new Map([[timestampMs, entry]]));
    else known.set(timestampMs, entry);
  }

  /** @param begunMs - when the write began that was acknowledged */
  acknowledge(hostId: string, timestampMs: number, begunMs: number): void {
    const entry = this.#hosts.get(hostId)?.get(timestampMs);
    if (entry === undefined) throw new Error(`expected a report of ${hostId} that was attempted`);
    if (entry.acknowledgedFromMs === undefined) this.#acknowledged++;
    entry.acknowledgedFromMs = begunMs;
  }

  /** Requires no more what writes that began before have stored: the deployment has no second copy, and was emptied. */
  forgive(beforeMs: number): void {
    this.#forgivenBeforeMs = beforeMs;
  }

  /** Instants of a host that the store must have now. */
  requiredOf(hostId: string): number[] {
    const entries = this.#hosts.get(hostId) ?? new Map<number, Entry>();
    return [...entries].filter(([, entry]) => this.#isRequired(entry)).map(([timestampMs]) => timestampMs);
  }

  #isRequired({ acknowledgedFromMs }: Entry): boolean {
    return acknowledgedFromMs !== undefined && acknowledgedFromMs >= this.#forgivenBeforeMs;
  }

  /**
   * Judges what was read of a host.
   *
   * @param required - what was required when the read began; of it, what still is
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
