import { align, zeroPosition } from "./alignment.ts";
import { combinedHint, hintBit, hintsConflict } from "./arithmetic.ts";
import type { BucketLayout, Histogram } from "./histogram.ts";

/** The columns of a sum. The zero bucket directly precedes the others, so that `zeroPosition` needs no special case. */
const countColumn = 0;
const sumColumn = 1;
const firstBucketColumn = 3;
const zeroColumn = firstBucketColumn + zeroPosition;

/** Once a term of a mean is this large, all terms are scaled down by a power of two, which is exact, so that their sum stays finite. */
const hugeTerm = 2 ** 960;
const hugeScale = 2 ** -64;

/** A running sum or mean of histograms. Like `Sums`, it compensates for rounding errors. */
export class HistogramSum {
  /** Whether exponential and custom buckets were mixed. There is no result then. */
  isIncompatible = false;
  /** Whether the terms had different custom bounds. */
  dropsBounds = false;
  layout: BucketLayout;
  readonly #isMean: boolean;
  /** For each column, its sum followed by its compensation. */
  #cells: Float64Array;
  #terms = 0;
  #hints = 0;
  #scale = 1;

  constructor(layout: BucketLayout, isMean: boolean) {
    this.layout = layout;
    this.#isMean = isMean;
    this.#cells = cellsFor(layout);
  }

  get hasHintConflict(): boolean {
    return hintsConflict(this.#hints);
  }

  /** The approximate memory of the sum. */
  get bytes(): number {
    return 256 + this.#cells.byteLength;
  }

  get buckets(): number[] {
    const buckets: number[] = [];
    for (let column = firstBucketColumn; 2 * column < this.#cells.length; column++)
      buckets.push(this.#at(column));
    return buckets;
  }

  add(histogram: Histogram): void {
    const alignment = align(this, histogram);
    if (alignment === undefined) {
      this.isIncompatible = true;
      return;
    }
    if (alignment.layout !== this.layout) this.#convert(alignment.layout, alignment.left);
    if (this.#isMean && this.#scale === 1 && isHuge(histogram)) {
      this.#scale = hugeScale;
      this.#cells = this.#cells.map((cell) => cell * hugeScale);
    }
    this.dropsBounds ||= alignment.dropsBounds;
    this.#hints |= hintBit(histogram);
    this.#terms++;
    const cells = this.#cells;
    const scale = this.#scale;
    const { buckets } = histogram;
    const positions = alignment.right;
    for (let i = 0; i < buckets.length; i++)
      addTo(cells, firstBucketColumn + positions[i]!, buckets[i]! * scale);
    addTo(cells, countColumn, histogram.count * scale);
    addTo(cells, sumColumn, histogram.sum * scale);
    addTo(cells, zeroColumn, histogram.zeroCount * scale);
  }

  result(): Histogram {
    return {
      layout: this.layout,
      resetHint: combinedHint(this.#hints),
      count: this.#at(countColumn),
      sum: this.#at(sumColumn),
      zeroCount: this.#at(zeroColumn),
      buckets: this.buckets,
    };
  }

  #at(column: number): number {
    const sum = this.#cells[2 * column]!;
    const divisor = this.#isMean ? this.#terms * this.#scale : 1;
    return Number.isFinite(sum) ? sum / divisor + this.#cells[2 * column + 1]! / divisor : sum;
  }

  #convert(layout: BucketLayout, positions: readonly number[]): void {
    const old = this.#cells;
    const cells = cellsFor(layout);
    for (let from = 0; 2 * from < old.length; from++) {
      const to = from < firstBucketColumn ? from : firstBucketColumn + positions[from - firstBucketColumn]!;
      addTo(cells, to, old[2 * from]!);
      cells[2 * to + 1]! += old[2 * from + 1]!;
    }
    this.layout = layout;
    this.#cells = cells;
  }
}

function cellsFor({ positiveIndexes, negativeIndexes }: BucketLayout): Float64Array {
  return new Float64Array(2 * (firstBucketColumn + positiveIndexes.length + negativeIndexes.length));
}

/** Adds by Knuth's TwoSum. The compensation is meaningless once the sum is not finite. */
function addTo(cells: Float64Array, column: number, value: number): void {
  const sum = cells[2 * column]!;
  const total = sum + value;
  cells[2 * column] = total;
  cells[2 * column + 1]! += sum - (total - (total - sum)) + (value - (total - sum));
}

function isHuge({ count, sum, zeroCount, buckets }: Histogram): boolean {
  const exceeds = (value: number): boolean => Math.abs(value) > hugeTerm;
  return exceeds(count) || exceeds(sum) || exceeds(zeroCount) || buckets.some(exceeds);
}
