import type { Budget } from "../budget.ts";
import { Labels } from "../labels.ts";
import type { SteppedSeries } from "./series.ts";

/** Items that are sorted in one go. */
const runLength = 512;
/** What a comparison of two series costs, in looks at a sample. */
const comparisonWork = 64;

/** A stable sort that lets other work in between: one call of `Array.sort` on 200,000 series would stall a server for seconds. */
export async function sorted<Item>(
  items: readonly Item[],
  compare: (a: Item, b: Item) => number,
  budget: Budget,
): Promise<Item[]> {
  if (items.length <= runLength) {
    if (budget.isSpent(items.length * Math.log2(items.length + 1) * comparisonWork)) await budget.breathe();
    return items.toSorted(compare);
  }
  const middle = items.length >> 1;
  const left = await sorted(items.slice(0, middle), compare, budget);
  const right = await sorted(items.slice(middle), compare, budget);
  // Sources often give their series in order.
  if (compare(left.at(-1)!, right[0]!) <= 0) return left.concat(right);
  const merged: Item[] = [];
  let [l, r] = [0, 0];
  while (l < left.length && r < right.length) {
    merged.push(compare(left[l]!, right[r]!) <= 0 ? left[l++]! : right[r++]!);
    if (budget.isSpent(comparisonWork)) await budget.breathe();
  }
  return merged.concat(left.slice(l), right.slice(r));
}

/** Sorts series by their value at the only instant; NaN comes last either way. */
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

/** Numbers in texts are compared as numbers: `node10` comes after `node9`. Made at the first use: it loads megabytes of tables. */
let natural: Intl.Collator | undefined;

/** Sorts series by the values of labels, and by all labels where these are equal. */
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
