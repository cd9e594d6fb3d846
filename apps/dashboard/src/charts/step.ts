import type { Interval } from "../time/time-range.ts";

/** The timestamps at which a chart has values: start, start + step, … , end. */
export interface Grid {
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
}

/** Steps that are easy to read on a time axis. */
const STEPS_MS = [
  1_000, 2_000, 5_000, 10_000, 15_000, 30_000, 60_000, 120_000, 300_000, 600_000, 1_800_000, 3_600_000,
];

/**
 * Returns at most about `pointsMax` steps within an interval, up to the present. They lie on multiples of the step, so that lines do
 * not jitter as time passes.
 */
export function gridOver({ startMs, endMs }: Interval, pointsMax: number, nowMs: number): Grid {
  const wantedMs = (endMs - startMs) / pointsMax;
  const stepMs = STEPS_MS.find((each) => each >= wantedMs) ?? Math.ceil(wantedMs / 3_600_000) * 3_600_000;
  const firstMs = Math.ceil(startMs / stepMs) * stepMs;
  const lastMs = Math.floor(Math.min(endMs, nowMs) / stepMs) * stepMs;
  return { startMs: firstMs, endMs: Math.max(firstMs, lastMs), stepMs };
}

/** The durations with which a query is written for a chart. */
export interface QueryWindow {
  readonly stepMs: number;
  /** The step as a PromQL duration. */
  readonly step: string;
  /** A PromQL duration for `rate`: a sixth of the range, from 1 to 10 minutes, and at least two steps. */
  readonly rateWindow: string;
}

export function windowOf({ startMs, endMs }: Interval, stepMs: number): QueryWindow {
  const minutes = Math.min(10, Math.max(1, Math.round((endMs - startMs) / 360_000)));
  return {
    stepMs,
    step: `${stepMs / 1_000}s`,
    rateWindow: `${Math.max(minutes, Math.ceil(stepMs / 30_000))}m`,
  };
}

/** Returns the refresh interval of a chart: half a step, between 2 s and 30 s. */
export function refreshMs(stepMs: number): number {
  return Math.min(30_000, Math.max(2_000, stepMs / 2));
}
