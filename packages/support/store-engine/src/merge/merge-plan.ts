import { rangeOfWindow, type SegmentInfo } from "../segments/format.ts";

/** What the plan needs to know of a segment. */
export interface Mergeable {
  readonly info: SegmentInfo;
  /** The number of its partitions that were handed over to other brokers. */
  readonly removedPartitions: number;
}

export interface PlannedMerge<T> {
  /** In the order in which they were given. */
  readonly inputs: readonly T[];
  readonly level: number;
}

/** What the inputs of one merge may have together. */
interface Limits {
  readonly targetsMax: number;
  readonly bytesMax: number;
}

/** The last level. Its segments are merged by size, as {@link growthMin} says. */
export const levelMax = 4;
/** The number of segments of one level that are merged into one segment of the next. */
const fanIn = { min: 4, max: 16 } as const;
/** A window gets no final merge when its largest segment is more than this many times as large as what would be added. */
const sizeRatioMax = 16;
/** A segment of the last level is merged only into one that is this many times as large, so its rewrites are logarithmic in number. */
const growthMin = 1.5;
/** A segment is rewritten when this share of its partitions has been removed. */
const removedShareMin = 0.25;

/**
 * Chooses the next merge. Segments are merged level by level within their window, and a window that has ended is merged into one
 * segment. Late samples then make small segments, which are merged level by level again, so a trickle of them does not rewrite the
 * large one. A long import gives a window many final merges, and thereby many segments of the last level. Those are merged by size.
 *
 * A merge holds the targets of all its inputs in memory, and a query those of each segment that it reads. Where hosts come and go,
 * their number grows with every level, so a segment with many targets is not merged any further.
 *
 * @param closedBeforeMs - windows that have ended by this time get their final merge
 * @param targetsMax - the targets that the inputs of a merge may have together
 * @param bytesMax - the same for their size
 */
export function nextMerge<T extends Mergeable>(
  segments: readonly T[],
  closedBeforeMs: number,
  targetsMax: number,
  bytesMax: number = Number.POSITIVE_INFINITY,
): PlannedMerge<T> | undefined {
  const limits = { targetsMax, bytesMax };
  const windows = windowsOf(segments, limits);
  // The last level is left to the final merge.
  for (let level = 0; level < levelMax - 1; level++) {
    for (const window of windows) {
      const tier = window.filter(({ info }) => info.level === level);
      if (tier.length >= fanIn.min) return { inputs: oneMergeOf(tier, limits), level: level + 1 };
    }
  }
  for (const window of windows) {
    if (!(rangeOfWindow(window[0]!.info).endMs < closedBeforeMs)) continue;
    const inputs = finalInputs(window, limits);
    if (inputs.length > 1) return { inputs, level: Math.max(...inputs.map(({ info }) => info.level)) + 1 };
    const similar = lastLevelInputs(window, limits);
    if (similar.length > 1) return { inputs: similar, level: levelMax };
  }
  const sparse = segments.find(
    ({ info, removedPartitions }) => removedPartitions >= removedShareMin * info.partitions,
  );
  return sparse && { inputs: [sparse], level: sparse.info.level };
}

/** Counts the segments that wait for a merge of their level. */
export function backlogOf(
  segments: readonly Mergeable[],
  targetsMax: number,
  bytesMax: number = Number.POSITIVE_INFINITY,
): number {
  const tiers = windowsOf(segments, { targetsMax, bytesMax }).flatMap((window) => [
    ...Map.groupBy(window, ({ info }) => info.level),
  ]);
  return tiers.reduce(
    (sum, [level, { length }]) => sum + (level < levelMax - 1 && length >= fanIn.min ? length : 0),
    0,
  );
}

/** Groups segments by window. It leaves out those that are so large that a merge could not take enough of them. */
function windowsOf<T extends Mergeable>(segments: readonly T[], limits: Limits): T[][] {
  const small = segments.filter(
    (segment) =>
      fanIn.min * targetsOf(segment) <= limits.targetsMax &&
      fanIn.min * segment.info.bytes <= limits.bytesMax,
  );
  return [...Map.groupBy(small, ({ info }) => `${info.startHour}+${info.hours}`).values()];
}

/** Returns as many segments from the start of a list as one merge can take. */
function oneMergeOf<T extends Mergeable>(segments: readonly T[], limits: Limits): T[] {
  let targets = 0;
  let bytes = 0;
  return segments.slice(0, fanIn.max).filter((segment) => {
    targets += targetsOf(segment);
    bytes += segment.info.bytes;
    return targets <= limits.targetsMax && bytes <= limits.bytesMax;
  });
}

function targetsOf({ info }: Mergeable): number {
  return info.summary?.targets ?? 0;
}

/** Returns the segments of a final merge, or none when they would add too little to the largest segment of the window. */
function finalInputs<T extends Mergeable>(window: readonly T[], limits: Limits): T[] {
  const largestBytes = Math.max(...window.map(({ info }) => info.bytes));
  const eligible = oneMergeOf(
    window.filter(({ info }) => info.level < levelMax),
    limits,
  );
  const sizes = eligible.map(({ info }) => info.bytes);
  const addedBytes = sizes.reduce((sum, bytes) => sum + bytes, 0) - Math.max(...sizes);
  return sizeRatioMax * addedBytes >= largestBytes ? eligible : [];
}

/** Returns the largest segment of the last level that smaller ones would enlarge enough, together with those. */
function lastLevelInputs<T extends Mergeable>(window: readonly T[], limits: Limits): T[] {
  const descending = window.toSorted((a, b) => b.info.bytes - a.info.bytes);
  for (const [index, { info }] of descending.entries()) {
    if (info.level < levelMax) continue;
    const inputs = oneMergeOf(descending.slice(index), limits);
    const bytes = inputs.reduce((sum, input) => sum + input.info.bytes, 0);
    if (bytes >= growthMin * info.bytes) return window.filter((segment) => inputs.includes(segment));
  }
  return [];
}
