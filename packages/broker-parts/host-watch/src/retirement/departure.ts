/** The end of the `up` series of a target that names a host in its label `node`. */
export interface NodeTarget {
  /** The timestamp of its last sample. */
  readonly lastMs: number;
  /** Whether that sample is a stale marker, which means that the target has left discovery. */
  readonly hasEnded: boolean;
  /** The time between its last two samples; undefined if it has only one. */
  readonly intervalMs: number | undefined;
}

/** Whether a node whose agent has stopped gracefully was removed. If not, it may still be removed until `waitUntilMs`. */
export type Departure = { readonly is: "removed" } | { readonly is: "present"; readonly waitUntilMs: number };

/** Prometheus's default `scrape_interval`. */
const defaultIntervalMs = 60_000;
/** A scraper that restarts writes no stale markers for the targets that have left meanwhile. Such series are ignored after this time. */
const orphanMs = 300_000;
/** A target that is still scraped this many intervals after the agent's stop is not about to leave. */
const stayingIntervals = 2;
/** Prometheus writes stale markers a little over two intervals after the last scrape, and then has to send them. */
const markerDelay = { intervals: 3, ms: 10_000 } as const;
const waitMsMax = 300_000;

/** Decides from a node's targets whether it was removed. It is a pure function. */
export function departureOf(targets: readonly NodeTarget[], agentStoppedMs: number): Departure {
  const endedMs = targets.reduce((ms, { hasEnded, lastMs }) => (hasEnded ? Math.max(ms, lastMs) : ms), 0);
  const oldestMs = Math.min(agentStoppedMs, endedMs || agentStoppedMs) - orphanMs;
  const remaining = targets.filter(({ hasEnded, lastMs }) => !hasEnded && lastMs >= oldestMs);
  if (endedMs > 0 && remaining.length === 0) return { is: "removed" };
  let waitUntilMs = 0;
  for (const { lastMs, intervalMs = defaultIntervalMs } of remaining) {
    if (lastMs > agentStoppedMs + stayingIntervals * intervalMs) return { is: "present", waitUntilMs: 0 };
    waitUntilMs = Math.max(waitUntilMs, lastMs + markerDelay.intervals * intervalMs + markerDelay.ms);
  }
  return { is: "present", waitUntilMs: Math.min(waitUntilMs, agentStoppedMs + waitMsMax) };
}
