import { SilenceDetector } from "../../src/index.ts";

export interface SimulationOptions {
  readonly hosts: number;
  readonly lengthMs: number;
  readonly seed: number;
}

/** What a simulation found. */
export interface SimulationOutcome {
  readonly reports: number;
  readonly deaths: number;
  readonly stops: number;
  readonly restarts: number;
  /** Deaths that were detected late or not at all, and live hosts that were marked as silent. */
  readonly mistakes: readonly string[];
  /** The longest time from a host's last report to the detection of its death, in intervals. */
  readonly slowestIntervals: number;
}

interface SimulatedHost {
  readonly key: string;
  readonly intervalMs: number;
  /** The maximum jitter of its reports, as a fraction of the interval. */
  readonly jitter: number;
  /** Reports that it sends together: an interval is the time between two of these batches. */
  readonly batch: number;
  fate: "reports" | "dead" | "stopped";
  /** The time for which the host is scheduled in the calendar. */
  nextMs: number;
  heardMs: number;
  /** When it last died, was stopped or returned. */
  changedMs: number;
  /** Reports that it could not send. */
  backlog: number;
}

const second = 1_000;
const minute = 60 * second;
const hour = 60 * minute;
const scanMs = 250;
/** Hosts report for this long before something happens to them. */
const quietMs = hour;
/** The number of times a day that the broker is cut off, and the longest duration. */
const cutOffsPerDay = 4;
const cutOffMsMax = 10 * minute;
const doubtMs = 5 * minute;
/** The number of times a day that a tenth of all hosts dies at once. */
const racksPerDay = 8;
/** The extra time allowed for detecting deaths that the broker could not notice at once. */
const excusedMs = 30 * minute;
/** Reports of a backlog that arrive between two scans. */
const backlogPerScan = 10;

/**
 * Hosts with rhythms from 1 s to 5 min, with jitter and batches. Some restart and lose a report, are stopped, or die, one by one or
 * a tenth of all at once; those that return send a backlog. The broker is cut off at times.
 */
export function simulateHosts({ hosts: count, lengthMs, seed }: SimulationOptions): SimulationOutcome {
  const random = randomOf(seed);
  const detector = new SilenceDetector(0, { scanMs });
  /** The hosts that report next, by scan. */
  const calendar = new Map<number, SimulatedHost[]>();
  const schedule = (host: SimulatedHost, atMs: number): void => {
    host.nextMs = atMs;
    const scan = Math.ceil(atMs / scanMs);
    const others = calendar.get(scan);
    if (others === undefined) calendar.set(scan, [host]);
    else others.push(host);
  };
  const hosts = Array.from({ length: count }, (_, i): SimulatedHost => {
    const pace = { intervalMs: second * 300 ** random(), jitter: 0.15 * random() };
    const batch = random() < 0.1 ? 4 : 1;
    const start = { fate: "reports", nextMs: 0, heardMs: 0, changedMs: 0, backlog: 0 } as const;
    return { key: `host-${i}`, ...pace, batch, ...start };
  });
  for (const host of hosts) schedule(host, random() * host.intervalMs);
  const byKey = new Map(hosts.map((host) => [host.key, host]));
  const mistakes: string[] = [];
  const outcome = { reports: 0, deaths: 0, stops: 0, restarts: 0, slowestIntervals: 0 };
  const unnamed = new Set<SimulatedHost>();
  let deafUntilMs = 0;
  let cutOffSinceMs = 0;

  const hear = (host: SimulatedHost, atMs: number, delayMs: number): void => {
    outcome.reports++;
    host.heardMs = atMs;
    detector.heard(host.key, { atMs, delayMs });
  };
  const report = (host: SimulatedHost, nowMs: number): void => {
    const atMs = Math.max(host.nextMs, nowMs - scanMs);
    if (host.fate !== "reports") {
      host.fate = "reports";
      host.changedMs = nowMs;
    }
    if (nowMs < deafUntilMs) host.backlog++;
    else if (host.backlog > 0) {
      for (let i = 0; i < backlogPerScan && host.backlog > 0; i++)
        hear(host, atMs, host.backlog-- * host.intervalMs);
      schedule(host, nowMs + scanMs / 2);
      return;
    } else for (let i = host.batch - 1; i >= 0; i--) hear(host, atMs, (i * host.intervalMs) / host.batch);
    schedule(host, atMs + host.intervalMs * (1 + host.jitter * (2 * random() - 1)));
  };
  const end = (host: SimulatedHost, fate: "dead" | "stopped", nowMs: number): void => {
    host.fate = fate;
    host.changedMs = nowMs;
    const awayMs = (0.5 + random()) * hour;
    host.backlog = Math.floor((random() * awayMs) / host.intervalMs);
    schedule(host, nowMs + awayMs);
    if (fate === "dead") {
      outcome.deaths++;
      unnamed.add(host);
    } else {
      outcome.stops++;
      detector.heard(host.key, { atMs: nowMs, isLast: true });
    }
  };
  const happen = (host: SimulatedHost, nowMs: number, kind = random() * 3): void => {
    if (detector.reporting(host.key)?.is === "silent") return;
    if (host.fate !== "reports" || host.backlog > 0 || nowMs - host.changedMs < quietMs) return;
    if (kind < 1) end(host, "dead", nowMs);
    else if (kind < 2) end(host, "stopped", nowMs);
    else {
      outcome.restarts++;
      host.changedMs = nowMs;
      schedule(host, host.nextMs + host.intervalMs);
    }
  };

  // In a short simulation more happens to each host.
  const perScan = (count * Math.max(1, (3 * lengthMs) / (24 * hour)) * scanMs) / lengthMs;
  for (let nowMs = scanMs; nowMs <= lengthMs; nowMs += scanMs) {
    const scan = nowMs / scanMs;
    // Skip hosts that have been rescheduled since.
    for (const host of calendar.get(scan) ?? [])
      if (Math.ceil(host.nextMs / scanMs) === scan) report(host, nowMs);
    calendar.delete(scan);
    const canHear = nowMs >= deafUntilMs;
    if (nowMs >= deafUntilMs + excusedMs) cutOffSinceMs = nowMs;
    if (nowMs > quietMs && canHear) {
      if (random() < perScan) happen(hosts[Math.floor(random() * count)]!, nowMs);
      if (random() < (racksPerDay * scanMs) / (24 * hour))
        for (const host of hosts) if (random() < 0.1) happen(host, nowMs, 0);
      if (random() < (cutOffsPerDay * scanMs) / (24 * hour)) deafUntilMs = nowMs + random() * cutOffMsMax;
    }
    const isExcused = nowMs < deafUntilMs + excusedMs;
    for (const key of detector.scan(nowMs).changed) {
      if (detector.reporting(key)?.is !== "silent") continue;
      const host = byKey.get(key)!;
      const intervals = (nowMs - host.heardMs) / host.intervalMs;
      // A doubt delays the verdict by five minutes at most, so a long cut-off makes live hosts silent.
      if (isExcused && host.fate === "reports" && nowMs - cutOffSinceMs >= doubtMs) continue;
      if (!unnamed.delete(host)) mistakes.push(`${nowMs}: ${key} is called silent, and ${host.fate}`);
      else if (!isExcused) outcome.slowestIntervals = Math.max(outcome.slowestIntervals, intervals);
    }
    for (const host of isExcused ? [] : unnamed)
      if (nowMs - host.heardMs > 3 * host.intervalMs) {
        unnamed.delete(host);
        mistakes.push(`${nowMs}: ${host.key} is dead, and not called silent after three intervals`);
      }
  }
  return { ...outcome, mistakes };
}

/** Mulberry32: numbers from 0 to 1, the same for each seed. */
export function randomOf(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4_294_967_296;
  };
}
