import type { Interval } from "../time/time-range.ts";

/** The timestamps at which a chart has values: start, start + step, … , end. The last step may be shorter. */
export interface Grid {
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
}

/** With longer steps, a chart that ended at its last full step would hide too much of the present. */
const LAG_MS_MAX = 15_000;
/** Steps that are easy to read on a time axis. */
const STEPS_MS = [
  1_000, 2_000, 5_000, 10_000, 15_000, 30_000, 60_000, 120_000, 300_000, 600_000, 1_800_000, 3_600_000,
];

/**
 * Returns at most about `pointsMax` steps within an interval, up to the present. They lie on multiples of the step, so that lines do
 * not jitter as time passes.
 */
export function gridOver(
  { startMs, endMs }: Interval,
  pointsMax: number,
  nowMs: number,
  stepMsMin = 0,
): Grid {
  const wantedMs = (endMs - startMs) / pointsMax;
  const readableMs = STEPS_MS.find((each) => each >= wantedMs) ?? Math.ceil(wantedMs / 3_600_000) * 3_600_000;
  const stepMs = Math.max(readableMs, stepMsMin);
  const nextMs = Math.ceil(startMs / stepMs) * stepMs;
  // An interval that contains no multiple of a long step gets one value, at its end.
  const firstMs = Math.min(nextMs, Math.max(startMs, Math.floor(Math.min(endMs, nowMs))));
  const alignmentMs = stepMs > LAG_MS_MAX ? 1 : stepMs;
  const lastMs = Math.floor(Math.min(endMs, nowMs) / alignmentMs) * alignmentMs;
  return { startMs: firstMs, endMs: Math.max(firstMs, lastMs), stepMs };
}

/** Returns the refresh interval of a chart: half a step, between 2 s and 30 s. */
export function refreshMs(stepMs: number): number {
  return Math.min(30_000, Math.max(2_000, stepMs / 2));
}
