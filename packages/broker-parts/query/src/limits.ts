/** The resource limits of one range query. */
export interface QueryLimits {
  /**
   * Values that a stepped query may have for each series. Default 11,000, as in Prometheus: enough for a value a minute
   * over a week.
   */
  readonly valuesPerSeriesMax: number;
  /** Samples that a query may read. Default 50,000,000; a query that would read more fails with `QUERY_TOO_LARGE`. */
  readonly samplesMax: number;
  /**
   * Series of a host that are evaluated in one pass, if the store splits them by time. The host is read once for each pass.
   * Default 100,000, at about 600 bytes each. With a low value, the time grows quadratically with a host's series.
   */
  readonly seriesPerPass: number;
  /**
   * Values that are buffered before they are yielded, at 16 bytes each. One column may overshoot the limit. Default 65,536. A
   * lower value gives smaller slices, which repeat the series' labels more often.
   */
  readonly bufferedValuesMax: number;
  /**
   * The size of one yielded batch in bytes, counting 16 for each value and 1 for each character of a series' name and labels.
   * Default 65,536, which is about 4,000 values of one series. A series whose name and labels alone exceed it is yielded one
   * value at a time.
   */
  readonly batchBytesMax: number;
}

/** The limits that hold when none are given. */
const defaultQueryLimits: QueryLimits = Object.freeze({
  valuesPerSeriesMax: 11_000,
  samplesMax: 50_000_000,
  seriesPerPass: 100_000,
  bufferedValuesMax: 65_536,
  batchBytesMax: 65_536,
});

/** Fills in defaults. @throws {RangeError} when a limit is not a whole number of at least 1 */
export function resolveQueryLimits(limits: Partial<QueryLimits>): QueryLimits {
  const resolved: { -readonly [Name in keyof QueryLimits]: number } = { ...defaultQueryLimits };
  for (const name of Object.keys(defaultQueryLimits) as (keyof QueryLimits)[]) {
    const value = limits[name];
    if (value === undefined) continue;
    if (!Number.isSafeInteger(value) || value < 1) {
      throw new RangeError(`expected ${name} to be a whole number of at least 1, got ${value}`);
    }
    resolved[name] = value;
  }
  return resolved;
}
