import { boundsAt, upperBound } from "./buckets.ts";
import { type BucketLayout, type Histogram, hasCustomBuckets, isSameLayout } from "./histogram.ts";

/** The position of a bucket that has become part of the zero bucket. */
export const zeroPosition = -1;

/** The finest layout that can hold two histograms, and the position in it of each of their buckets. */
export interface Alignment {
  /** The layout of the left histogram itself, if that can hold both. */
  readonly layout: BucketLayout;
  readonly left: readonly number[];
  readonly right: readonly number[];
  /** Whether the histograms have different custom bounds. The layout then has only those that they share. */
  readonly dropsBounds: boolean;
}

type Counts = Pick<Histogram, "layout" | "buckets">;

/** Consecutive steps nearly always combine the same two layouts, so the last result is kept. */
let last: { readonly a: BucketLayout; readonly b: BucketLayout; readonly alignment: Alignment } | undefined;

/** @returns undefined if one histogram has exponential buckets and the other has custom ones */
export function align(left: Counts, right: Counts): Alignment | undefined {
  const a = left.layout;
  const b = right.layout;
  if (hasCustomBuckets(a) !== hasCustomBuckets(b)) return undefined;
  const zeroThreshold = a.zeroThreshold === b.zeroThreshold ? a.zeroThreshold : commonThreshold(left, right);
  if (last?.a !== a || last.b !== b || last.alignment.layout.zeroThreshold !== zeroThreshold)
    last = { a, b, alignment: alignLayouts(a, b, zeroThreshold) };
  return last.alignment;
}

/** Returns the lowest zero threshold that covers both zero buckets and divides no populated bucket. */
function commonThreshold(left: Counts, right: Counts): number {
  let threshold = Math.max(left.layout.zeroThreshold, right.layout.zeroThreshold);
  for (let before = -1; before < threshold; ) {
    before = threshold;
    threshold = raisedToBound(right, raisedToBound(left, threshold));
  }
  return threshold;
}

function raisedToBound({ layout, buckets }: Counts, threshold: number): number {
  if (threshold === layout.zeroThreshold) return threshold;
  for (let position = 0; position < buckets.length; position++) {
    if (buckets[position] === 0) continue;
    const { lower, upper } = boundsAt(layout, position);
    if (lower < threshold && threshold < upper) return upper;
    if (lower < -threshold && -threshold < upper) return -lower;
  }
  return threshold;
}

function alignLayouts(a: BucketLayout, b: BucketLayout, zeroThreshold: number): Alignment {
  const ofB = new Set(b.customBounds);
  const customBounds = a.customBounds.filter((bound) => ofB.has(bound));
  const schema = Math.min(a.schema, b.schema);
  /** Converts ascending indexes to the common bounds. Those within the zero bucket become undefined. */
  const converted = (from: BucketLayout, indexes: readonly number[]): (number | undefined)[] => {
    let custom = 0;
    return indexes.map((index) => {
      if (hasCustomBuckets(from)) {
        while (custom < customBounds.length && customBounds[custom]! < upperBound(from, index)) custom++;
        return custom;
      }
      if (from.zeroThreshold < zeroThreshold && upperBound(from, index - 1) < zeroThreshold) return undefined;
      return ((index - 1) >> (from.schema - schema)) + 1;
    });
  };
  const positive = unionOf(converted(a, a.positiveIndexes), converted(b, b.positiveIndexes), 0);
  const negative = unionOf(
    converted(a, a.negativeIndexes),
    converted(b, b.negativeIndexes),
    positive.indexes.length,
  );
  const layout = {
    schema,
    zeroThreshold,
    customBounds,
    positiveIndexes: positive.indexes,
    negativeIndexes: negative.indexes,
  };
  return {
    layout: isSameLayout(layout, a) ? a : layout,
    left: positive.left.concat(negative.left),
    right: positive.right.concat(negative.right),
    dropsBounds: customBounds.length < Math.max(a.customBounds.length, b.customBounds.length),
  };
}

/** Merges two ascending lists of indexes, and returns the position of each entry, counted from `firstPosition`. */
function unionOf(
  a: readonly (number | undefined)[],
  b: readonly (number | undefined)[],
  firstPosition: number,
): Record<"indexes" | "left" | "right", number[]> {
  const indexes = [...new Set([...a, ...b])].filter((index) => index !== undefined).sort((x, y) => x - y);
  const positionsOf = (list: readonly (number | undefined)[]): number[] => {
    let at = 0;
    return list.map((index) => {
      if (index === undefined) return zeroPosition;
      at = indexes.indexOf(index, at);
      return firstPosition + at;
    });
  };
  return { indexes, left: positionsOf(a), right: positionsOf(b) };
}

/** Converts a histogram to the layout of an {@link Alignment}. */
export function projected(
  histogram: Histogram,
  layout: BucketLayout,
  positions: readonly number[],
): Histogram {
  if (histogram.layout === layout) return histogram;
  const buckets = emptyBuckets(layout);
  let { zeroCount } = histogram;
  for (let i = 0; i < positions.length; i++) {
    if (positions[i] === zeroPosition) zeroCount += histogram.buckets[i]!;
    else buckets[positions[i]!]! += histogram.buckets[i]!;
  }
  return { ...histogram, layout, zeroCount, buckets };
}

export function emptyBuckets({ positiveIndexes, negativeIndexes }: BucketLayout): number[] {
  return new Array<number>(positiveIndexes.length + negativeIndexes.length).fill(0);
}
