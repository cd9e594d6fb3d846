/**
 * Converts exponential histograms to classic buckets.
 *
 * `sum by (le)` is only correct if all senders have the same bounds, and a quantile needs the bound below its bucket even if that
 * one is empty. The bounds therefore depend on the metric alone, never on a sender's scale or observations.
 */
import type {
  ExponentialHistogramDataPoint_Buckets as Buckets,
  ExponentialHistogramDataPoint,
} from "@mon/proto/internal";
import { type Bucket, boundText } from "./buckets.ts";

/** The values between which a histogram has buckets; 0 < min < max. */
export interface ValueRange {
  readonly min: number;
  readonly max: number;
}

/** Scale 2 has four buckets for each doubling, so a bound is 19 % above the one before it. */
const scaleMax = 2;
/** A range that needs more buckets gets a lower scale. */
const bucketsMax = 100;
/** The bounds of scale 2 from 1 to 2. They are constants because `**` may round differently between versions of Node.js. */
const mantissas: readonly number[] = [1, 1.189207115002721, Math.SQRT2, 1.681792830507429];

/** Each default range spans 24 doublings. The values are the exponents of the lowest bounds. */
const defaultDoublings = 24;
const lowestExponents: ReadonlyMap<string, number> = new Map([
  ["seconds", -14],
  ["milliseconds", -4],
  ["microseconds", 3],
  ["nanoseconds", 12],
  ["bytes", 6],
  ["ratio", -14],
]);
const lowestExponentDefault = -7;

/** The default range of a metric, by the last unit in its Prometheus name. Senders that share a name thus share the range. */
export function defaultRange(prometheusName: string): ValueRange {
  const unit = prometheusName.split("_").findLast((word) => lowestExponents.has(word));
  const exponent = lowestExponents.get(unit ?? "") ?? lowestExponentDefault;
  return { min: 2 ** exponent, max: 2 ** (exponent + defaultDoublings) };
}

/** Returns values of `le` by which a stored histogram in the classic form is recognised. Each default range has one of them. */
export function classicHistogramBounds(): string[] {
  return [9, 12].map((exponent) => boundText(mantissas[1]! * 2 ** exponent));
}

/** The bounds of one range, and the conversion of data points to them. */
export class ExponentialLayout {
  readonly #scale: number;
  /** The index of the lowest bound, which is `2 ** (index / 2 ** scale)`. */
  readonly #firstIndex: number;
  /** The positive bounds in ascending order, as label values. */
  readonly #bounds: readonly string[];

  constructor({ min, max }: ValueRange) {
    const first = (scale: number): number => Math.floor(Math.log2(min) * 2 ** scale);
    const last = (scale: number): number => Math.ceil(Math.log2(max) * 2 ** scale);
    let scale = scaleMax;
    while (last(scale) - first(scale) > bucketsMax) scale--;
    this.#scale = scale;
    this.#firstIndex = first(scale);
    this.#bounds = Array.from({ length: last(scale) - first(scale) + 1 }, (_, i) => {
      const quarters = (this.#firstIndex + i) * 2 ** (scaleMax - scale);
      return boundText(mantissas[quarters & 3]! * 2 ** (quarters >> 2));
    });
  }

  /** The range, for messages. */
  get range(): string {
    return `${this.#bounds[0]} to ${this.#bounds.at(-1)}`;
  }

  /**
   * Converts a data point.
   *
   * A sender's bucket that spans several of ours is counted in the lowest of them. When an SDK lowers its scale, cumulative counts
   * then never fall, which `rate` would read as a counter reset.
   *
   * @returns the buckets without `+Inf`, and whether so many observations are outside the range that common quantiles are wrong:
   *   more than 1 % above it, or more than half below it
   */
  convert(point: ExponentialHistogramDataPoint): { buckets: Bucket[]; isOutOfRange: boolean } {
    const bounds = this.#bounds;
    // The number of our buckets per bucket of the sender. Clamping the exponent keeps it finite and above 0 for any scale.
    const ratio = 2 ** Math.max(-64, Math.min(64, this.#scale - point.scale));
    const positive = this.#countsOf(point.positive, (index) => Math.floor(index * ratio));
    const negative = this.#countsOf(point.negative, (index) => Math.ceil((index + 1) * ratio) - 1);
    const buckets: Bucket[] = [];
    let count = 0;
    // Negative bounds mirror the positive ones. Those below the lowest observation are left out, as they add 0 to any sum.
    const lowest = negative.findLastIndex((observations) => observations > 0);
    for (let i = Math.min(lowest, bounds.length - 1); i >= 0; i--) {
      count += negative[i + 1]!;
      buckets.push({ le: `-${bounds[i]}`, count });
    }
    count += negative[0]! + Number(point.zeroCount);
    buckets.push({ le: "0", count });
    for (const [i, le] of bounds.entries()) {
      count += positive[i]!;
      buckets.push({ le, count });
    }
    const share = (slot: number): number => (positive.at(slot)! + negative.at(slot)!) / Number(point.count);
    return { buckets, isOutOfRange: share(-1) > 0.01 || share(0) > 0.5 };
  }

  /**
   * Sums the sender's counts into our buckets, by absolute value. Slot `i` ends at bound `i`, and the last slot is the overflow.
   */
  #countsOf(buckets: Buckets | undefined, ourIndex: (index: number) => number): Float64Array {
    const counts = new Float64Array(this.#bounds.length + 1);
    if (buckets === undefined) return counts;
    for (const [i, count] of buckets.bucketCounts.entries()) {
      const slot = ourIndex(buckets.offset + i) + 1 - this.#firstIndex;
      counts[Math.max(0, Math.min(counts.length - 1, slot))]! += Number(count);
    }
    return counts;
  }
}
