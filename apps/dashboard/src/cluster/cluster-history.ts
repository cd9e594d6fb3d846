import type { GetRaftStatusResponse } from "@mon/proto";

/** One reading of Raft. */
export interface ClusterPoint {
  readonly timeMs: number;
  readonly term: number;
  readonly committed: number;
  /** Terms that have begun since the first look. */
  readonly elections: number;
  /** When the last one was found to have begun, by the broker's clock; null when none has. */
  readonly electedAtMs: number | null;
  /** Entries committed in a second since the look before; null where there is none, or the broker was restarted. */
  readonly commitsPerSecond: number | null;
}

/** One look at Raft. @param before - the look before; undefined for the first */
export function pointFromRaft(
  { term, committed }: GetRaftStatusResponse,
  timeMs: number,
  before: ClusterPoint | undefined,
): ClusterPoint {
  const now = { timeMs, term: Number(term), committed: Number(committed) };
  if (before === undefined) return { ...now, elections: 0, electedAtMs: null, commitsPerSecond: null };
  // While its log cannot be used a broker reports 0 for everything.
  const terms = Math.max(0, now.term - before.term);
  const seconds = (timeMs - before.timeMs) / 1_000;
  const commits = now.committed - before.committed;
  return {
    ...now,
    term: Math.max(now.term, before.term),
    elections: before.elections + terms,
    electedAtMs: terms > 0 ? timeMs : before.electedAtMs,
    commitsPerSecond: commits >= 0 && seconds > 0 ? commits / seconds : null,
  };
}
