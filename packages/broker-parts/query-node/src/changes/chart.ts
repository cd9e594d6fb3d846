import { cellsUsual, type Profile } from "./profile.ts";
import { quantile } from "./quantile.ts";

/** The points of a small chart of the baseline and the window. */
export interface Chart {
  readonly startMs: number;
  readonly stepMs: number;
  /** The highest cell of each step, or the lowest for a series that fell. NaN marks a gap. */
  readonly points: readonly number[];
  /** The usual time between two samples; 0 if it is unknown. */
  readonly intervalMs: number;
}

/** Builds the chart of the loaded series. Cells are merged to match its sample interval, so that only real gaps are empty. */
export function chartOf(profile: Profile, hasFallen: boolean): Chart {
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
    Math.ceil(cellCount / cellsUsual),
    usual((i) => cells[i]! - cells[i - 1]!),
  );
  const windowPoint = Math.ceil(windowCell / joined);
  const count = windowPoint + Math.ceil((cellCount - windowCell) / joined);
  const extreme = hasFallen ? Math.min : Math.max;
  const points = new Array<number>(count).fill(Number.NaN);
  for (let i = 0; i < length; i++) {
    if (Number.isNaN(values[i])) continue;
    const point = windowPoint + Math.floor((cells[i]! - windowCell) / joined);
    points[point] = Number.isNaN(points[point]) ? values[i]! : extreme(points[point]!, values[i]!);
  }
  const stepMs = joined * profile.stepMs;
  return {
    startMs: profile.periods.startMs - windowPoint * stepMs,
    stepMs,
    points,
    intervalMs: usual((i) => firstsMs[i]! - lastsMs[i - 1]!),
  };
}
