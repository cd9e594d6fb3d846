/** How much is measured. */
export interface Extent {
  /** The number of times that each measurement is repeated, interleaved with those that it is compared with. */
  readonly rounds: number;
  /** Makes it a smoke test, whose figures are meaningless. */
  readonly isQuick: boolean;
}

/**
 * Runs several cases in interleaved rounds, and rotates their order, so that background load affects them all equally.
 *
 * @returns the result of each round, by the name of the case
 */
export async function interleaved<T>(
  { rounds }: Extent,
  lanes: Readonly<Record<string, (round: number) => Promise<T>>>,
): Promise<Record<string, T[]>> {
  const names = Object.keys(lanes);
  const results: Record<string, T[]> = Object.fromEntries(names.map((name) => [name, []]));
  for (let round = 0; round < rounds; round++) {
    for (let i = 0; i < names.length; i++) {
      const name = names[(round + i) % names.length]!;
      results[name]!.push(await lanes[name]!(round));
    }
  }
  return results;
}

/** Returns a quantile of the values; 0.5 is the median. */
export function quantile(values: readonly number[], part: number): number {
  const sorted = values.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.floor(part * sorted.length))]!;
}

export function median(values: readonly number[]): number {
  return quantile(values, 0.5);
}

/** Formats the median and the range of the values. */
export function spread(values: readonly number[], digits = 1): string {
  const of = (value: number): string => value.toFixed(digits);
  return `${of(median(values))} (${of(Math.min(...values))} to ${of(Math.max(...values))})`;
}
