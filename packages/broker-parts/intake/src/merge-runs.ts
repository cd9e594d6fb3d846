/**
 * A stable merge sort for items that consist of ascending runs. Few runs, or runs that hardly overlap, need few comparisons
 * however long they are. Only items in random order need O(n log n) comparisons.
 *
 * @param items - is overwritten
 * @param runStarts - the index at which each run begins, ascending from 0
 * @param isBefore - whether one item belongs before another
 */
export function mergeRuns(
  items: number[],
  runStarts: readonly number[],
  isBefore: (a: number, b: number) => boolean,
): number[] {
  const { length } = items;
  let source = items;
  let target = runStarts.length > 1 ? items.slice() : items;
  for (let width = 1; width < runStarts.length; width *= 2) {
    for (let run = 0; run < runStarts.length; run += 2 * width) {
      const middle = runStarts[run + width] ?? length;
      const end = runStarts[run + 2 * width] ?? length;
      merge(source, target, { start: runStarts[run]!, middle, end }, isBefore);
    }
    [source, target] = [target, source];
  }
  return source;
}

/** Merges two adjacent runs. It alternates between them, and copies all items that precede the other run's next item. */
function merge(
  source: readonly number[],
  target: number[],
  { start, middle, end }: Readonly<Record<"start" | "middle" | "end", number>>,
  isBefore: (a: number, b: number) => boolean,
): void {
  let left = start;
  let right = middle;
  let to = start;
  const isLeftNext = (at: number): boolean => !isBefore(source[right]!, source[at]!);
  const isRightNext = (at: number): boolean => isBefore(source[at]!, source[left]!);
  const isInOrder = middle === end || isLeftNext(middle - 1);
  for (let known = 0; !isInOrder && right < end; known = 1) {
    for (const stop = firstFailing(isLeftNext, left + known, middle); left < stop; )
      target[to++] = source[left++]!;
    if (left === middle) break;
    for (const stop = firstFailing(isRightNext, right + 1, end); right < stop; )
      target[to++] = source[right++]!;
  }
  while (left < middle) target[to++] = source[left++]!;
  while (right < end) target[to++] = source[right++]!;
}

/**
 * Galloping search for the first index that fails `passes`, or `end` if there is none. All later indexes must fail too.
 * O(log(result − start)).
 */
function firstFailing(passes: (at: number) => boolean, start: number, end: number): number {
  let low = start;
  let high = start;
  for (let step = 1; high < end && passes(high); step *= 2) {
    low = high + 1;
    high = Math.min(high + step, end);
  }
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (passes(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
