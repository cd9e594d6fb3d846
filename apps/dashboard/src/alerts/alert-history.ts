/** A series as Prometheus's `query_range` gives it. */
export interface PromqlSeries {
  readonly metric: Readonly<Record<string, string>>;
  readonly values: readonly (readonly [seconds: number, value: string])[];
}

/** A rule's query without its threshold: with it there are values only while the alert is on, and not of the time before. */
export function withoutThreshold(query: string): string {
  return query.replace(/\s*(?:[<>]=?|[=!]=)\s*-?[\d.]+(?:e[+-]?\d+)?\s*$/i, "");
}

/** The values of the series that an alert is about: the alert has all of its labels. */
export function pointsOf(
  series: readonly PromqlSeries[],
  labels: Readonly<Record<string, string>>,
): { readonly timeMs: number; readonly value: number }[] {
  const own = series.find(({ metric }) =>
    Object.entries(metric).every(([name, value]) => name === "__name__" || labels[name] === value),
  );
  return own?.values.map(([seconds, value]) => ({ timeMs: seconds * 1_000, value: Number(value) })) ?? [];
}
