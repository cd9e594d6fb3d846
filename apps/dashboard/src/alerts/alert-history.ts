/** A series as Prometheus's `query_range` gives it. */
export interface PromqlSeries {
  readonly metric: Readonly<Record<string, string>>;
  readonly values: readonly (readonly [seconds: number, value: string])[];
}
