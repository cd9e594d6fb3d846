/**
 * Returns the value that sorting the first `length` values would put at index `rank`, and reorders them (quickselect). O(length) on
 * average. Sorting a typed array takes several times as long for the few dozen values that are ranked here.
 */
export function valueAtRank(values: Float64Array, length: number, rank: number): number {
  for (let low = 0, high = length - 1; low < high; ) {
    const pivot = values[rank]!;
    let left = low;
    let right = high;
    while (left <= right) {
      while (values[left]! < pivot) left++;
      while (values[right]! > pivot) right--;
      if (left > right) break;
      const value = values[left]!;
      values[left++] = values[right]!;
      values[right--] = value;
    }
    if (right < rank) low = left;
    if (left > rank) high = right;
  }
  return values[rank]!;
}

/** Returns a quantile of the first `length` values, the lower one where it falls between two, and reorders them. */
export function quantile(values: Float64Array, length: number, share: number): number {
  return valueAtRank(values, length, Math.floor(share * (length - 1)));
}
