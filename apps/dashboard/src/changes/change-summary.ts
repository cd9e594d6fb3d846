import type { ChangedSeries, FindChangesResponse } from "@mon/proto";

/** `sparse` means that most series had too few samples for a comparison. */
export type Verdict = "noData" | "sparse" | "nothing" | "little" | "much";

/** Below this score, a change is described as small. */
const NOTABLE_SCORE = 0.3;

type Counts = Pick<FindChangesResponse, "seriesExamined" | "seriesSparse"> & {
  readonly series: readonly Pick<ChangedSeries, "score">[];
};

export function verdictOf({ seriesExamined, seriesSparse, series: [top] }: Counts): Verdict {
  if (top !== undefined) return top.score < NOTABLE_SCORE ? "little" : "much";
  if (seriesExamined === 0) return "noData";
  return seriesSparse > seriesExamined / 2 ? "sparse" : "nothing";
}

/** Returns the size of a change as `×12` or `−40 %`, or undefined where a ratio would mean nothing. */
export function relativeChange(before: number | undefined, during: number | undefined): string | undefined {
  if (before === undefined || during === undefined || !(before > 0 && during >= 0)) return undefined;
  const factor = during / before;
  if (factor >= 10_000) return undefined;
  if (factor >= 2) return `×${factor.toFixed(factor < 10 ? 1 : 0)}`;
  const percent = Math.round(100 * Math.abs(factor - 1));
  return percent === 0 ? undefined : `${factor < 1 ? "−" : "+"}${percent}\u00a0%`;
}

/** Returns where the window lies among the points of a series, as shares from 0 to 1. */
export function windowShares(
  { points, pointsStartMs, stepMs }: Pick<ChangedSeries, "points" | "pointsStartMs" | "stepMs">,
  window: Pick<FindChangesResponse, "startMs" | "endMs">,
): [start: number, end: number] {
  // A point is drawn at the centre of its interval.
  const share = (atMs: bigint): number =>
    Math.min(
      1,
      Math.max(0, (Number(atMs - pointsStartMs) / Number(stepMs) - 0.5) / Math.max(1, points.length - 1)),
    );
  return [share(window.startMs), share(window.endMs)];
}
