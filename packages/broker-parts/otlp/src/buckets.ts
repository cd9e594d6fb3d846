/** How many observations were at most `le`. */
export interface Bucket {
  /** The bound as a label value. */
  readonly le: string;
  readonly count: number;
}

/** The cumulative counts of a histogram with explicit bounds, without `+Inf`. A bound that has no count is left out. */
export function explicitBuckets(counts: readonly bigint[], bounds: readonly number[]): Bucket[] {
  let count = 0;
  return bounds.slice(0, counts.length).flatMap((bound, i) => {
    count += Number(counts[i]);
    return bound < Number.POSITIVE_INFINITY ? [{ le: boundText(bound), count }] : [];
  });
}

/** Formats a bucket bound as a label value, in decimal notation without an exponent. */
export function boundText(bound: number): string {
  const text = String(bound);
  const [, sign = "", digits = "", fraction = "", exponent] =
    /^(-?)(\d)(?:\.(\d+))?e([+-]\d+)$/.exec(text) ?? [];
  if (exponent === undefined) return text;
  const places = Number(exponent);
  if (places > 0) return `${sign}${digits}${fraction.padEnd(places, "0")}`;
  return `${sign}0.${"0".repeat(-places - 1)}${digits}${fraction}`;
}
