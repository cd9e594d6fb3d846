import type { GetRaftStatusResponse } from "@mon/proto";

/** One reading of the Raft status. */
export interface ClusterPoint {
  readonly timeMs: number;
  readonly term: number;
  readonly committed: number;
  /** The number of terms that have begun since the first reading. */
  readonly elections: number;
  /** When the last new term was observed, by the broker's clock; null if there was none. */
  readonly electedAtMs: number | null;
  /** The commit rate since the previous reading; null for the first reading and after a restart. */
  readonly commitsPerSecond: number | null;
}

/** Converts a Raft status to a reading. @param before - the previous reading; undefined for the first */
export function pointFromRaft(
  { term, committed }: GetRaftStatusResponse,
  timeMs: number,
  before: ClusterPoint | undefined,
): ClusterPoint {
  const now = { timeMs, term: Number(term), committed: Number(committed) };
  if (before === undefined) return { ...now, elections: 0, electedAtMs: null, commitsPerSecond: null };
  // A broker whose log is unusable reports 0 for everything.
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
