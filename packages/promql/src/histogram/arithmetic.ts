import { align, emptyBuckets, projected } from "./alignment.ts";
import { type Histogram, haveSameBounds, ResetHint } from "./histogram.ts";

/** Multiplies all counts and the sum. A negative factor makes the histogram a gauge. */
export function multiplied(histogram: Histogram, factor: number): Histogram {
  return mapped(histogram, (value) => value * factor, factor < 0);
}

/** Divides all counts and the sum. A division by 0 empties the buckets. */
export function divided(histogram: Histogram, divisor: number): Histogram {
  const result = mapped(histogram, (value) => value / divisor, divisor < 0);
  return divisor === 0 ? { ...result, buckets: emptyBuckets(result.layout) } : result;
}

function mapped(histogram: Histogram, change: (value: number) => number, isGauge: boolean): Histogram {
  return {
    layout: histogram.layout,
    resetHint: isGauge ? ResetHint.gauge : histogram.resetHint,
    count: change(histogram.count),
    sum: change(histogram.sum),
    zeroCount: change(histogram.zeroCount),
    // An empty bucket is equivalent to an absent one, so an infinite factor must not make it NaN.
    buckets: histogram.buckets.map((count) => (count === 0 ? 0 : change(count))),
  };
}

/**
 * Returns `left + sign × right`, at the lower of their resolutions.
 *
 * @param onDroppedBounds - is called if the histograms have different custom bounds
 * @returns undefined if one histogram has exponential buckets and the other has custom ones
 */
export function combined(
  left: Histogram,
  right: Histogram,
  sign: 1 | -1,
  onDroppedBounds?: () => void,
): Histogram | undefined {
  const alignment = align(left, right);
  if (alignment === undefined) return undefined;
  if (alignment.dropsBounds) onDroppedBounds?.();
  const { layout } = alignment;
  const a = projected(left, layout, alignment.left);
  const b = projected(right, layout, alignment.right);
  return {
    layout,
    resetHint: combinedHint(hintBit(a) | hintBit(b)),
    count: a.count + sign * b.count,
    sum: a.sum + sign * b.sum,
    zeroCount: a.zeroCount + sign * b.zeroCount,
    buckets: a.buckets.map((count, i) => count + sign * b.buckets[i]!),
  };
}

export function asGauge(histogram: Histogram): Histogram {
  return { ...histogram, resetHint: ResetHint.gauge };
}

/** Returns the bit that represents a histogram's reset hint in a set of hints. */
export function hintBit({ resetHint }: Histogram): number {
  return 1 << resetHint;
}

/** Returns the hint of a sum of histograms with this set of hints. */
export function combinedHint(hints: number): ResetHint {
  if (hints & (1 << ResetHint.gauge)) return ResetHint.gauge;
  if (hints === 1 << ResetHint.reset) return ResetHint.reset;
  return hints === 1 << ResetHint.noReset ? ResetHint.noReset : ResetHint.unknown;
}

/** Returns whether a set of hints has both a counter that was reset and one that was not. */
export function hintsConflict(hints: number): boolean {
  const both = (1 << ResetHint.reset) | (1 << ResetHint.noReset);
  return (hints & both) === both;
}

/** Compares the bounds, counts and sums of two histograms. Reset hints and empty buckets do not matter, and NaN equals NaN. */
export function areEqualHistograms(
  left: Histogram,
  right: Histogram,
  isEqual: (a: number, b: number) => boolean = (a, b) => a === b || Object.is(a, b),
): boolean {
  if (!haveSameBounds(left.layout, right.layout)) return false;
  if (!isEqual(left.count, right.count) || !isEqual(left.sum, right.sum)) return false;
  const alignment = align(left, right)!;
  const a = projected(left, alignment.layout, alignment.left);
  const b = projected(right, alignment.layout, alignment.right);
  return isEqual(a.zeroCount, b.zeroCount) && a.buckets.every((count, i) => isEqual(count, b.buckets[i]!));
}

/** Returns whether a counter must have been reset between two samples: a count has fallen, or the resolution has risen. */
export function isReset(previous: Histogram, current: Histogram): boolean {
  if (current.count < previous.count) return true;
  const alignment = align(current, previous);
  if (alignment === undefined) return true;
  const { layout } = alignment;
  if (layout.schema !== current.layout.schema || layout.zeroThreshold !== current.layout.zeroThreshold)
    return true;
  const after = projected(current, layout, alignment.left);
  const before = projected(previous, layout, alignment.right);
  return after.zeroCount < before.zeroCount || after.buckets.some((count, i) => count < before.buckets[i]!);
}
