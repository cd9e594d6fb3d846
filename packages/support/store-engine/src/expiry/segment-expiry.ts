/**
 * Reads hide the expired samples of a segment until a cutoff has passed the whole segment. It is then rewritten once, and gets a mark
 * which says that these cutoffs need no more tests.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { Kind, StoreError } from "@mon/store";
import type { Expiry } from "@mon/store/internal";
import { rangeOfSegment, type SegmentInfo } from "../segments/format.ts";
import type { SegmentFile } from "../segments/segment-file.ts";
import { seriesOf } from "../segments/series-parts.ts";

/** Records that a segment has no series with one of the shortest retentions of some rules. */
export interface ExpiryMark {
  /** The `SeriesRetention.id` of the rules. */
  readonly rules: string;
  /** The number of those retentions. */
  readonly periods: number;
}

interface MarkedSegment {
  readonly info: SegmentInfo;
  readonly expired: ExpiryMark | undefined;
}

/** The extents that are tested between two turns of the event loop. */
const extentsPerTurn = 2_000;

/** Returns the mark of a segment from which an expiry's samples have been removed. */
export function markOf(info: SegmentInfo, { retention, cutoffsMs }: Expiry): ExpiryMark {
  const { endMs } = rangeOfSegment(info);
  return { rules: retention.id, periods: cutoffsMs.filter((cutoffMs) => cutoffMs > endMs).length };
}

export function mayHaveExpired(segment: MarkedSegment, expiry: Expiry): boolean {
  return nextCutoffOf(segment, expiry) > rangeOfSegment(segment.info).startMs;
}

/** Whether a cutoff has passed the whole segment since it was marked. */
export function isRewriteDue(segment: MarkedSegment, expiry: Expiry): boolean {
  return nextCutoffOf(segment, expiry) > rangeOfSegment(segment.info).endMs;
}

/** Returns the newest cutoff that a segment's mark does not cover. */
function nextCutoffOf({ expired }: MarkedSegment, { retention, cutoffsMs }: Expiry): number {
  return cutoffsMs[expired?.rules === retention.id ? expired.periods : 0] ?? Number.NEGATIVE_INFINITY;
}

/** Whether the index of a segment has a series whose cutoff is after the whole segment, or is damaged. It reads no samples. */
export async function hasExpiredSeries(
  file: SegmentFile,
  expiry: Expiry,
  signal: AbortSignal,
): Promise<boolean> {
  const { endMs } = rangeOfSegment(file.info);
  const directory = await file.directory().catch((error: unknown) => {
    // The rewrite records the damage.
    if (!(error instanceof StoreError && error.code === "STORE_CORRUPT")) throw error;
  });
  if (directory === undefined) return true;
  let tested = 0;
  for (const span of directory.groups) {
    signal.throwIfAborted();
    const [group] = await file.groups([span]);
    if (group === undefined) return true;
    for (let index = 0; index < group.shapeCount; index++) {
      const shape = group.shapes.at(index);
      for (let extent = group.firstExtents[index]!; extent < group.firstExtents[index + 1]!; extent++) {
        const target = directory.targets.at(group.targets[extent]!);
        if (expiry.cutoffOf(target.name, seriesOf(shape, target, Kind.unspecified)) > endMs) return true;
        if (++tested % extentsPerTurn === 0) await nextTurn();
      }
    }
  }
  return false;
}
