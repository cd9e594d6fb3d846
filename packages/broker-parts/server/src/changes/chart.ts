import type { Profile } from "./profile.ts";
import { quantile } from "./quantile.ts";

/** The points of a small chart of the baseline and the window. */
export interface Chart {
  readonly startMs: number;
  readonly stepMs: number;
  /** The mean of each step. NaN marks a gap. */
  readonly points: readonly number[];
  /** The usual time between two samples; 0 if it is unknown. */
  readonly intervalMs: number;
}

/** Builds the chart of the loaded series. Cells are merged to match its sample interval, so that only real gaps are empty. */
export function chartOf(profile: Profile): Chart {
  const { cells, values, firstsMs, lastsMs, length, windowCell, cellCount } = profile;
  // The quantile is high enough for a series whose interval changed, and low enough to ignore a gap or two.
  const usual = (distance: (entry: number) => number): number =>
    length < 2
      ? 0
      : quantile(
          Float64Array.from({ length: length - 1 }, (_, i) => distance(i + 1)),
          length - 1,
          0.9,
        );
  const joined = Math.max(
    1,
    usual((i) => cells[i]! - cells[i - 1]!),
  );
  const windowPoint = Math.ceil(windowCell / joined);
  const count = windowPoint + Math.ceil((cellCount - windowCell) / joined);
  const sums = new Array<number>(count).fill(0);
  const weights = new Array<number>(count).fill(0);
  for (let i = 0; i < length; i++) {
    if (Number.isNaN(values[i])) continue;
    const point = windowPoint + Math.floor((cells[i]! - windowCell) / joined);
    sums[point]! += values[i]!;
    weights[point]!++;
  }
  const stepMs = joined * profile.stepMs;
  return {
    startMs: profile.periods.startMs - windowPoint * stepMs,
    stepMs,
    points: sums.map((sum, point) => sum / weights[point]!),
    intervalMs: usual((i) => firstsMs[i]! - lastsMs[i - 1]!),
  };
}
