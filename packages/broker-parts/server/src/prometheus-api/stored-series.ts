import { setImmediate as nextTurn } from "node:timers/promises";
import type { SeriesSource } from "@mon/promql";
import type { QuerySource } from "@mon/query";

/** The series that are stored, for one reader. */
export interface StoredSeries {
  readonly source: SeriesSource;
  /** What could not be read so far, for people. */
  readonly missing: () => readonly string[];
}

/** What is stored, as PromQL reads it. */
export async function openSeries(from: QuerySource): Promise<StoredSeries> {
  // As with routes, a broker starts faster without the engine.
  const { HostSeriesSource } = await import("./engine.ts");
  const view = from.view();
  const missing = new Set<string>();
  return {
    source: new HostSeriesSource(view, nextTurn, missing),
    missing: () => [...missing, ...view.missing],
  };
}
