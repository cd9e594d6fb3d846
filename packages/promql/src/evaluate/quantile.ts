/** Returns the `share` quantile (0 to 1) of the values, with linear interpolation. NaN counts as the smallest value. */
export function quantile(share: number, values: Float64Array): number {
  if (values.length === 0 || Number.isNaN(share)) return Number.NaN;
  if (share < 0) return Number.NEGATIVE_INFINITY;
  if (share > 1) return Number.POSITIVE_INFINITY;
  // Typed arrays sort NaN to the end.
  const sorted = Float64Array.from(values).sort();
  const numbers = sorted.length - countNaN(sorted);
  const at = (rank: number): number => {
    const index = rank - (sorted.length - numbers);
    return index < 0 ? Number.NaN : sorted[index]!;
  };
  const rank = share * (sorted.length - 1);
  const lower = Math.floor(rank);
  const weight = rank - lower;
  return at(lower) * (1 - weight) + at(Math.min(sorted.length - 1, lower + 1)) * weight;
}

function countNaN(sorted: Float64Array): number {
  let count = 0;
  while (count < sorted.length && Number.isNaN(sorted[sorted.length - 1 - count])) count++;
  return count;
}
