import type { StatusResponse } from "@mon/proto";

/** One reading of a broker's intake. */
export interface IntakePoint {
  readonly timeMs: number;
  readonly samplesPerSecond: number;
  readonly ackP50Ms: number | null;
  readonly ackP99Ms: number | null;
  /** Rejections since the broker started, by reason. */
  readonly rejections: ReadonlyMap<number, number>;
  /** The broker's uptime. A decrease means that it has restarted. */
  readonly uptimeMs: number;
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
    rejections: new Map((intake?.rejections ?? []).map(({ reason, count }) => [reason, Number(count)])),
    uptimeMs: Number(status.uptimeMs),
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
 * Returns the number of rejections in the past `spanMs` by reason, without zeros. It allows for counter resets.
 */
export function recentRejections(history: readonly IntakePoint[], spanMs: number): Map<number, number> {
  const last = history.at(-1);
  const recent = new Map<number, number>();
  if (last === undefined) return recent;
  const span = history.filter((point) => point.timeMs >= last.timeMs - spanMs);
  for (const [at, point] of span.slice(1).entries()) {
    const before = span[at]!;
    const restarted = point.uptimeMs < before.uptimeMs;
    for (const [reason, count] of point.rejections) {
      const rise = count - (restarted ? 0 : (before.rejections.get(reason) ?? 0));
      if (rise > 0) recent.set(reason, (recent.get(reason) ?? 0) + rise);
    }
  }
  return recent;
}

/**
 * Returns the mean number of samples per second over the past minute. The broker's own rate covers a few seconds, so it is zero
 * between the reports of hosts that report together.
 */
export function meanSampleRate(history: readonly IntakePoint[]): number {
  const rates = history.slice(-RATE_READINGS).map(({ samplesPerSecond }) => samplesPerSecond);
  return rates.reduce((sum, each) => sum + each, 0) / rates.length;
}
