import type { Budget } from "../budget.ts";
import { Labels } from "../labels.ts";
import type { SteppedSeries } from "./series.ts";

/** Runs of up to this many items are sorted without yielding. */
const runLength = 512;
/** The cost of comparing two series, in sample visits. */
const comparisonWork = 64;

/** A stable merge sort that yields to the event loop. One `Array.sort` of 200,000 series would block it for seconds. */
export async function sorted<Item>(
  items: readonly Item[],
  compare: (a: Item, b: Item) => number,
  budget: Budget,
): Promise<Item[]> {
  if (items.length <= runLength) {
    if (budget.shouldYield(items.length * Math.log2(items.length + 1) * comparisonWork)) await budget.yield();
    return items.toSorted(compare);
  }
  const middle = items.length >> 1;
  const left = await sorted(items.slice(0, middle), compare, budget);
  const right = await sorted(items.slice(middle), compare, budget);
  // Sources often return their series already sorted.
  if (compare(left.at(-1)!, right[0]!) <= 0) return left.concat(right);
  const merged: Item[] = [];
  let [l, r] = [0, 0];
  while (l < left.length && r < right.length) {
    merged.push(compare(left[l]!, right[r]!) <= 0 ? left[l++]! : right[r++]!);
    if (budget.shouldYield(comparisonWork)) await budget.yield();
  }
  return merged.concat(left.slice(l), right.slice(r));
}

/** Sorts the series of an instant query by value. NaN sorts last in both directions. */
export function sortByValue(
  series: readonly SteppedSeries[],
  isDescending: boolean,
  budget: Budget,
): Promise<SteppedSeries[]> {
  const rank = ({ values }: SteppedSeries): number => {
    const value = isDescending ? -values[0]! : values[0]!;
    return Number.isNaN(value) ? Number.POSITIVE_INFINITY : value;
  };
  const isNaNLast = (a: SteppedSeries, b: SteppedSeries): number =>
    Number(Number.isNaN(a.values[0])) - Number(Number.isNaN(b.values[0]));
  return sorted(
    series,
    (a, b) => isNaNLast(a, b) || (rank(a) < rank(b) ? -1 : rank(a) > rank(b) ? 1 : 0),
    budget,
  );
}

/** Collator for natural order, with `node10` after `node9`. It is created lazily, because it loads megabytes of tables. */
let natural: Intl.Collator | undefined;

/** Sorts series by the values of the named labels, and breaks ties by the whole label set. */
export function sortByLabels(
  series: readonly SteppedSeries[],
  names: readonly string[],
  isDescending: boolean,
  budget: Budget,
): Promise<SteppedSeries[]> {
  const compare = (a: Labels, b: Labels): number => {
    for (const name of names) {
      natural ??= new Intl.Collator("en", { numeric: true });
      const order = natural.compare(a.get(name), b.get(name));
      if (order !== 0) return order;
    }
    return Labels.compare(a, b);
  };
  return sorted(
    series,
    (a, b) => (isDescending ? compare(b.labels, a.labels) : compare(a.labels, b.labels)),
    budget,
  );
}
