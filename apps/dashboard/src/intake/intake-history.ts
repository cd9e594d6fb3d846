import type { StatusResponse } from "@mon/proto";

/** One reading of a broker's intake. */
export interface IntakePoint {
  readonly timeMs: number;
  readonly samplesPerSecond: number;
  readonly ackP50Ms: number | null;
  readonly ackP99Ms: number | null;
}

/** The number of readings that are kept: one hour at one every two seconds. */
export const POINTS_MAX = 1_800;

/** The status is read every two seconds, so these cover a minute. */
const RATE_READINGS = 30;

/** Converts a status to a reading. The latencies are null if nothing has been measured. */
export function pointFromStatus(status: StatusResponse): IntakePoint {
  const intake = status.intake;
  const latency = intake?.ackLatency;
  const measured = latency !== undefined && latency.count > 0n;
  return {
    timeMs: Number(status.timeMs),
    samplesPerSecond: intake?.samplesPerSecond ?? 0,
    ackP50Ms: measured ? latency.p50Ms : null,
    ackP99Ms: measured ? latency.p99Ms : null,
  };
}

/** Appends a reading, and drops the oldest if the history is full. A reading that is not newer replaces the last one. */
export function withPoint<Point extends { readonly timeMs: number }>(
  history: readonly Point[],
  point: Point,
): Point[] {
  const before = history.at(-1);
  const kept = before !== undefined && before.timeMs >= point.timeMs ? history.slice(0, -1) : history;
  return [...kept.slice(-(POINTS_MAX - 1)), point];
}

/**
 * Returns the mean number of samples per second over the past minute. The broker's own rate covers a few seconds, so it is zero
 * between the reports of hosts that report together.
 */
export function meanSampleRate(history: readonly IntakePoint[]): number {
  const rates = history.slice(-RATE_READINGS).map(({ samplesPerSecond }) => samplesPerSecond);
  return rates.reduce((sum, each) => sum + each, 0) / rates.length;
}
