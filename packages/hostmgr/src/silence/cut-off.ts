export interface CutOffOptions {
  /** The minimum number of hosts that must fall silent together before a cut-off is suspected. Default 5. */
  readonly silentHostsMin: number;
  /** The fraction of hosts that may fall silent at once. Default 0.75. Beyond it, this broker is the likelier cause. */
  readonly silentShareMax: number;
  /** The hosts on this broker's machine. Default: none. They are ignored, because their reports do not cross the network. */
  readonly localHosts: readonly string[];
}

export const defaultCutOffOptions: CutOffOptions = Object.freeze({
  silentHostsMin: 5,
  silentShareMax: 0.75,
  localHosts: Object.freeze([]),
});

/** A suspected cut-off: nearly all hosts are silent, so this broker may have lost its network. */
export interface CutOff {
  /** When the last host reported. */
  readonly sinceMs: number;
  /** The number of silent hosts when the cut-off began. */
  readonly failing: number;
  /** The total number of hosts that were reporting until then. */
  readonly of: number;
}

interface HeardHost {
  readonly is: string;
  readonly intervalMs: number | undefined;
  readonly lastMs: number;
}

/** The number of reports that must have been due from other hosts before their absence is significant. */
const expectedMin = 3;

/**
 * Decides whether so many hosts are silent at once that the broker itself may be cut off.
 *
 * Hosts with short intervals become overdue first. The others may be alive but not due yet, so the number of live hosts is
 * estimated from the ratio of received to expected reports. It is a pure function: O(hosts), and O(1) while none is overdue.
 *
 * @param overdue - the hosts that would be marked as silent
 * @param before - the result of the previous call
 * @param mayEnd - whether a host is a job or a pod, whose absence says nothing about the network
 */
export function cutOffOf(
  hosts: ReadonlyMap<string, HeardHost>,
  overdue: readonly string[],
  nowMs: number,
  { silentHostsMin, silentShareMax, localHosts }: CutOffOptions,
  before: CutOff | undefined,
  mayEnd: (key: string, lastMs: number) => boolean | undefined,
): CutOff | undefined {
  if (overdue.length === 0) return undefined;
  // `dueMs` is the time by which every overdue host should have reported again.
  let dueMs = Number.NEGATIVE_INFINITY;
  let sinceMs = Number.NEGATIVE_INFINITY;
  for (const key of overdue) {
    const { lastMs, intervalMs } = hosts.get(key)!;
    sinceMs = Math.max(sinceMs, lastMs);
    dueMs = Math.max(dueMs, lastMs + (intervalMs ?? 0));
  }
  const silent = new Set(overdue);
  let others = 0;
  let expected = 0;
  let heard = 0;
  for (const [key, { is, lastMs, intervalMs }] of hosts) {
    if (is === "silent" || silent.has(key) || localHosts.includes(key)) continue;
    if (lastMs <= dueMs && mayEnd(key, lastMs) === true) continue;
    others++;
    expected += Math.min(1, (nowMs - dueMs) / (intervalMs ?? Number.POSITIVE_INFINITY));
    if (lastMs > dueMs) heard++;
  }
  const isKnown = heard > 0 || expected >= expectedMin;
  if (!isKnown && overdue.length < silentHostsMin) return undefined;
  const alive = heard === 0 ? 0 : others * Math.min(1, heard / expected);
  const of = others + overdue.length;
  const missing = of - alive;
  if (missing < silentHostsMin || missing <= of * silentShareMax) return undefined;
  return before ?? { sinceMs, failing: overdue.length, of };
}
