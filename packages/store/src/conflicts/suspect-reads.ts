/** Decides which fragments are compared with the result of one read. */
import { blockMs } from "../fragment/block.ts";
import type { Fragment } from "../fragment/fragment.ts";
import { lastTimestampOf } from "../fragment/fragment-columns.ts";
import type { ValueConflict } from "../store.ts";

/** A fragment that waits to be compared with the stored samples. */
export interface Suspect {
  /** Its index in the write. */
  readonly index: number;
  readonly fragment: Fragment;
  readonly isOptional: boolean;
  conflicts: readonly ValueConflict[];
}

/** The suspects of one host that are close in time. */
export interface SuspectGroup {
  readonly hostId: string;
  /** In order of time. */
  readonly suspects: readonly Suspect[];
  readonly startMs: number;
  readonly endMs: number;
}

/** A read of several hosts stays within these limits, because it may return the samples of each series for the whole range. */
const joinedMax = { rangeMs: 300_000, bytes: 256 * 1024, hosts: 1_000 } as const;

/** Groups fragments by host and by time. */
export function* groupsOf(suspects: readonly Suspect[]): Generator<SuspectGroup, void, void> {
  for (const [hostId, ofHost] of Map.groupBy(suspects, ({ fragment }) => fragment.hostId)) {
    let group: Suspect[] = [];
    let endMs = Number.NEGATIVE_INFINITY;
    const take = (): SuspectGroup => ({
      hostId,
      suspects: group,
      startMs: group[0]!.fragment.timestampMs,
      endMs,
    });
    for (const suspect of ofHost.sort((a, b) => a.fragment.timestampMs - b.fragment.timestampMs)) {
      if (group.length > 0 && suspect.fragment.timestampMs > endMs + blockMs) {
        yield take();
        group = [];
      }
      group.push(suspect);
      endMs = Math.max(endMs, lastTimestampOf(suspect.fragment));
    }
    yield take();
  }
}

/**
 * Joins the groups of small hosts, so that one read serves many. With a read for each, a repeated batch of hundreds of hosts could exceed
 * the timeout of a write each time. The groups of one host are too far apart to be joined.
 */
export function* joinedGroups(groups: readonly SuspectGroup[]): Generator<SuspectGroup[], void, void> {
  let joined: SuspectGroup[] = [];
  let bytes = 0;
  let endMs = Number.NEGATIVE_INFINITY;
  for (const group of groups.toSorted((a, b) => a.startMs - b.startMs)) {
    const own = group.suspects.reduce((sum, { fragment }) => sum + fragment.bytes.length, 0);
    const rangeMs = Math.max(endMs, group.endMs) - (joined[0] ?? group).startMs;
    const fits =
      rangeMs <= joinedMax.rangeMs && bytes + own <= joinedMax.bytes && joined.length < joinedMax.hosts;
    if (!fits && joined.length > 0) {
      yield joined;
      [joined, bytes, endMs] = [[], 0, Number.NEGATIVE_INFINITY];
    }
    joined.push(group);
    bytes += own;
    endMs = Math.max(endMs, group.endMs);
  }
  if (joined.length > 0) yield joined;
}
