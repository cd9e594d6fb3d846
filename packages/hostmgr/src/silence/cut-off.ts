export interface CutOffOptions {
  /** With fewer hosts that fall silent at once each is called silent, 5. */
  readonly silentHostsMin: number;
  /** The share of hosts that may fall silent at once, 0.75. Beyond, this broker is the likelier cause. */
  readonly silentShareMax: number;
  /** Hosts on this broker's machine, none. That they are heard says nothing of its network. */
  readonly localHosts: readonly string[];
}

export const defaultCutOffOptions: CutOffOptions = Object.freeze({
  silentHostsMin: 5,
  silentShareMax: 0.75,
  localHosts: Object.freeze([]),
});

/** Nearly all hosts are silent, so that this broker may be cut off from them. */
export interface CutOff {
  /** When the last host reported. */
  readonly sinceMs: number;
  /** Silent hosts when it began. */
  readonly failing: number;
  /** All hosts that reported until then. */
  readonly of: number;
}

interface HeardHost {
  readonly is: string;
  readonly intervalMs: number | undefined;
  readonly lastMs: number;
}

/** Reports that should have come from other hosts before their absence means something. */
const expectedMin = 3;

/**
 * Whether so many hosts are silent at once that the broker itself may be cut off. The first ones to be overdue are those with the
 * shortest intervals. The others may be alive and have had no time to show it, so their share is estimated by those that should
 * have reported since. O(hosts), and O(1) while none is overdue. Pure.
 *
 * @param overdue - hosts that are to be called silent
 * @param before - the result of the last call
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
  // Since then none of them has reported, although each should have.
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
