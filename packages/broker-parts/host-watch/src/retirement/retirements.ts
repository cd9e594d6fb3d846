import type { Host, HostMonitor } from "@mon/hostmgr/hosts";
import type { QuerySource } from "@mon/query";
import { type Logger, Recurring } from "@mon/runtime";
import { departureOf } from "./departure.ts";
import { readNodeTargets } from "./node-targets.ts";

/** Dependencies of {@link Retirements}. */
export interface RetirementsDeps {
  readonly monitor: () => Pick<HostMonitor, "host" | "troubled" | "isMine" | "unsee">;
  readonly source: QuerySource;
  /** Milliseconds since the Unix epoch. */
  readonly now: () => number;
  readonly logger: Logger;
}

/** An overdue host whose agent has stopped gracefully. */
interface Candidate {
  readonly stoppedMs: number;
  /** Until this time the host is only suspect. */
  waitUntilMs: number;
  checkedMs: number;
}

const tickMs = 2_000;
/** Once a host is down, the time between two checks grows with the time since its agent stopped. */
const backoff = { share: 0.1, msMax: 60_000 } as const;
/** The timeout of a read. A store that does not respond delays `down` by this much. */
const readMsMax = 10_000;
const hostsPerReadMax = 200;

/**
 * Retires a host when its agent has stopped gracefully, and the targets that name it in `node` have left discovery. The first fact is in
 * the host's replicated record and the second in the store, so neither a restart nor a new owner loses them. See ADR 98.
 */
export class Retirements {
  readonly #deps: RetirementsDeps;
  readonly #ticking = new Recurring((signal) => this.#check(signal), tickMs);
  readonly #candidates = new Map<string, Candidate>();

  constructor(deps: RetirementsDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#ticking.wake();
  }

  async stop(): Promise<void> {
    await this.#ticking.stop();
  }

  /** Returns whether the stale markers of an overdue host's targets may still arrive. */
  mayRetire(host: Host): boolean {
    return this.#deps.now() < (this.#candidateOf(host)?.waitUntilMs ?? 0);
  }

  #candidateOf({ key, profile, sources, reporting, lastReportMs = 0 }: Host): Candidate | undefined {
    const stoppedMs = profile?.agentStoppedMs;
    // A listed or registered host is expected until the operator removes it.
    if (stoppedMs === undefined || sources.has("file") || sources.has("api")) return undefined;
    // Another program still reports for the host.
    if (reporting?.is === "regular" && lastReportMs > stoppedMs + readMsMax) return undefined;
    if (this.#candidates.get(key)?.stoppedMs !== stoppedMs)
      this.#candidates.set(key, { stoppedMs, waitUntilMs: this.#deps.now() + readMsMax, checkedMs: 0 });
    return this.#candidates.get(key);
  }

  #overdue(host: Host | undefined): Candidate | undefined {
    if (host?.state !== "suspect" && host?.state !== "down") return undefined;
    return this.#deps.monitor().isMine(host.key) ? this.#candidateOf(host) : undefined;
  }

  async #check(stopped: AbortSignal): Promise<void> {
    const { source, now, logger } = this.#deps;
    const monitor = this.#deps.monitor();
    const due = this.#takeDue();
    if (due.size === 0) return;
    try {
      const signal = AbortSignal.any([stopped, AbortSignal.timeout(readMsMax)]);
      for (const [hostId, targets] of await readNodeTargets(source.view(), [...due.keys()], now(), signal)) {
        const candidate = this.#overdue(monitor.host(hostId));
        // The agent may have returned during the read.
        if (candidate === undefined || candidate !== due.get(hostId)) continue;
        const departure = departureOf(targets, candidate.stoppedMs);
        if (departure.is === "present") candidate.waitUntilMs = departure.waitUntilMs;
        else if (monitor.unsee(hostId, "report"))
          logger.info({ hostId }, "a host has retired: its agent has stopped, and its targets were removed");
      }
    } catch (error) {
      logger.debug({ err: error }, "could not read the targets of stopped agents: trying again");
    }
  }

  /** Returns the hosts to check now, those that have waited longest first. */
  #takeDue(): ReadonlyMap<string, Candidate> {
    const nowMs = this.#deps.now();
    const monitor = this.#deps.monitor();
    for (const key of this.#candidates.keys())
      if (this.#overdue(monitor.host(key)) === undefined) this.#candidates.delete(key);
    const due: [string, Candidate][] = [];
    for (const host of monitor.troubled()) {
      const candidate = this.#overdue(host);
      if (candidate === undefined) continue;
      const { stoppedMs, waitUntilMs, checkedMs } = candidate;
      const delayMs = Math.min(backoff.share * (nowMs - stoppedMs), backoff.msMax);
      if (checkedMs < waitUntilMs || Math.abs(nowMs - checkedMs) >= delayMs) due.push([host.key, candidate]);
    }
    const taken = new Map(due.sort((a, b) => a[1].checkedMs - b[1].checkedMs).slice(0, hostsPerReadMax));
    for (const candidate of taken.values()) candidate.checkedMs = nowMs;
    return taken;
  }
}
