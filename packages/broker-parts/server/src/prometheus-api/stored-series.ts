import { setImmediate as nextTurn } from "node:timers/promises";
import type { SeriesSource } from "@mon/promql";
import type { QuerySource } from "@mon/query";

/** One reader's view of the stored series. */
export interface StoredSeries {
  readonly source: SeriesSource;
  /** Returns readable descriptions of the data that could not be read so far. */
  readonly missing: () => readonly string[];
}

/** Opens a view of the stored series as PromQL sees them. */
export function openSeries(from: QuerySource): Promise<StoredSeries> {
  return open(from, "HostSeriesSource");
}

/** Opens a view of the last samples that rules wrote, from which their state is restored. */
export function openRuleSeries(from: QuerySource): Promise<StoredSeries> {
  return open(from, "RuleSeriesSource");
}

async function open(from: QuerySource, kind: "HostSeriesSource" | "RuleSeriesSource"): Promise<StoredSeries> {
  // The import is dynamic, because a broker starts faster without the engine.
  const engine = await import("./engine.ts");
  const view = from.view();
  const missing = new Set<string>();
  return {
    source: new engine[kind](view, nextTurn, missing),
    missing: () => [...missing, ...view.missing],
  };
}
