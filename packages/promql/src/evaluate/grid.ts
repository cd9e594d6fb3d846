import type { QueryTimes } from "../syntax/duration-expression.ts";
import type { Subquery, TimeShift } from "../syntax/expression.ts";

/** The evenly spaced timestamps (steps) at which an expression is evaluated, in milliseconds since the Unix epoch. */
export interface Grid {
  readonly startMs: number;
  /** Interval between steps, or 0 when all steps have the same timestamp. */
  readonly stepMs: number;
  /** Number of steps; at least 1. */
  readonly count: number;
}

/** The steps of a whole query. */
export interface QueryGrid extends Grid {
  /** The end that was requested. It is after the last step unless the range is a whole number of steps. */
  readonly requestedEndMs: number;
}

/** The steps of a range query, in milliseconds since the Unix epoch: start, start + step, and so on up to the end. */
export interface QueryRange {
  readonly startMs: number;
  readonly endMs: number;
  /** At least 1. */
  readonly stepMs: number;
}

/** @throws {RangeError} for a range that ends before it starts, or a step below 1 ms */
export function gridOf({ startMs, endMs, stepMs }: QueryRange): QueryGrid {
  if (!(stepMs >= 1)) throw new RangeError(`expected stepMs to be at least 1, got ${stepMs}`);
  if (!(endMs >= startMs)) throw new RangeError(`expected endMs ≥ startMs ${startMs}, got ${endMs}`);
  return { startMs, stepMs, count: Math.floor((endMs - startMs) / stepMs) + 1, requestedEndMs: endMs };
}

export function instantAt({ startMs, stepMs }: Grid, index: number): number {
  return startMs + index * stepMs;
}

/** The inverse of {@link instantAt}. */
export function stepAt({ startMs, stepMs }: Grid, timestampMs: number): number {
  return Math.round((timestampMs - startMs) / (stepMs || 1));
}

export function instantsOf(grid: Grid): Float64Array {
  const instants = new Float64Array(grid.count);
  for (let i = 0; i < grid.count; i++) instants[i] = instantAt(grid, i);
  return instants;
}

/** Returns how many leading steps can be skipped for a series whose first sample is at `firstMs`. */
export function stepsBefore({ startMs, stepMs, count }: Grid, firstMs: number = startMs): number {
  return stepMs > 0 && firstMs > startMs ? Math.min(count, Math.floor((firstMs - startMs) / stepMs)) : 0;
}

export function endOf(grid: Grid): number {
  return instantAt(grid, grid.count - 1);
}

/**
 * Applies the modifiers of a selector or subquery to a grid. `offset` shifts every step, and `@` pins all to one timestamp.
 *
 * @param query - the grid of the whole query, which defines `@ start()` and `@ end()`
 */
export function shiftedGrid(grid: Grid, { offsetMs, at }: TimeShift, query: QueryGrid): Grid {
  if (at === undefined) return { ...grid, startMs: grid.startMs - offsetMs };
  const fixedMs = at === "start" ? query.startMs : at === "end" ? query.requestedEndMs : at;
  return { ...grid, startMs: fixedMs - offsetMs, stepMs: 0 };
}

/**
 * Returns the steps at which a subquery evaluates its expression. They are aligned to multiples of its step, so that they
 * do not depend on the start of the query.
 *
 * @param ends - the ends of the subquery's windows
 * @returns undefined when no aligned step falls within the windows
 */
export function subqueryGrid(
  { rangeMs, stepMs: ownStepMs }: Subquery,
  ends: Grid,
  defaultStepMs: number,
): Grid | undefined {
  const stepMs = ownStepMs ?? defaultStepMs;
  const startMs = (Math.floor((ends.startMs - rangeMs) / stepMs) + 1) * stepMs;
  const count = Math.floor((endOf(ends) - startMs) / stepMs) + 1;
  return count < 1 ? undefined : { startMs, stepMs, count };
}

/** The values of `step()` and `range()` in the durations of a range query. */
export function timesOf({ startMs, endMs, stepMs }: QueryRange): QueryTimes {
  return { stepMs, rangeMs: endMs - startMs };
}
