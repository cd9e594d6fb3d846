import { type Grid, gridOver, refreshMs } from "../charts/step.ts";
import { usePageTools } from "../shell/page-context.ts";
import type { Interval } from "../time/time-range.ts";
import { useTimeRange } from "../time/use-time-range.ts";
import { evaluate, type PromqlResult } from "./promql.ts";
import { type Query, type QueryOptions, useQuery } from "./use-query.ts";

export interface RangeResult extends PromqlResult {
  readonly grid: Grid;
  /** The interval that was requested, which the grid may not fill. */
  readonly interval: Interval;
}

export interface RangeOptions extends QueryOptions {
  /** A fixed interval to use instead of the page's time range. */
  readonly interval?: Interval | undefined;
  /** The most steps that the result has. The default is 300. */
  readonly pointsMax?: number;
  /** Evaluates the query this much earlier, and moves the result forward onto the range. */
  readonly offsetMs?: number;
  /** Whether each step has its peak or dip instead of the value at its end. The default is true. */
  readonly keepsPeaks?: boolean;
}

/** Loads data of the page's time range: again when the range changes, and periodically while it is relative. */
export function useRangeQuery<T>(
  key: string | null,
  load: (interval: Interval, signal: AbortSignal) => Promise<T>,
  options: QueryOptions = {},
): Query<T> {
  const time = useTimeRange();
  const { intervalMs = 10_000 } = options;
  return useQuery(key === null ? null : `${time.key} ${key}`, (signal) => load(time.interval(), signal), {
    ...options,
    intervalMs: time.isLive ? intervalMs : null,
  });
}

/** Evaluates PromQL at the end of the page's time range. @param query - null sends no request */
export function useInstantPromql(query: string | null, options?: QueryOptions): Query<PromqlResult> {
  const { connection, clock } = usePageTools();
  return useRangeQuery(
    query,
    (interval, signal) =>
      evaluate(
        connection.transport,
        query!,
        { atMs: Math.min(interval.endMs, clock.now()), interval },
        signal,
      ),
    options,
  );
}

/** Evaluates PromQL over the page's time range. @param query - null sends no request */
export function useRangePromql(query: string | null, options: RangeOptions = {}): Query<RangeResult> {
  const { interval: fixed, pointsMax = 300, offsetMs = 0, keepsPeaks = true } = options;
  const { connection, clock } = usePageTools();
  const time = useTimeRange();
  const plan = (): { interval: Interval; grid: Grid } => {
    const interval = fixed ?? time.interval();
    return { interval, grid: gridOver(interval, pointsMax, clock.now()) };
  };
  const load = async (signal: AbortSignal): Promise<RangeResult> => {
    const { interval, grid } = plan();
    const earlier = { ...grid, keepsPeaks, startMs: grid.startMs - offsetMs, endMs: grid.endMs - offsetMs };
    const { series, ...result } = await evaluate(connection.transport, query!, earlier, signal);
    const moved = series.map((each) => ({ ...each, timesMs: each.timesMs.map((atMs) => atMs + offsetMs) }));
    return { ...result, series: moved, grid, interval };
  };
  const { grid } = plan();
  const key = JSON.stringify([query, fixed ?? time.key, grid.stepMs, offsetMs, keepsPeaks]);
  const intervalMs = fixed === undefined && time.isLive ? refreshMs(grid.stepMs) : null;
  return useQuery(query === null ? null : key, load, { intervalMs, ...options });
}
