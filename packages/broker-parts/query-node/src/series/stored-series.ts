import { nextQueryTurn } from "@mon/base/node";
import type { QuerySource } from "@mon/query";
import { loadEngine } from "../load-engine.ts";
import type { StoredSeries } from "./host-series-source.ts";

/** Opens a view of the stored series as PromQL sees them. */
export async function openSeries(from: QuerySource): Promise<StoredSeries> {
  const { storedSeriesOf } = await loadEngine();
  return storedSeriesOf(from.view());
}

/** Opens a view of the series of one host. */
export async function openHostSeries(from: QuerySource, hostId: string): Promise<StoredSeries> {
  const { storedSeriesOf } = await loadEngine();
  return storedSeriesOf(from.view(), [hostId]);
}

/** Opens a view of the last samples that rules wrote, from which their state is restored. */
export async function openRuleSeries(from: QuerySource): Promise<StoredSeries> {
  const { RuleSeriesSource } = await loadEngine();
  const view = from.view();
  const missing = new Set<string>();
  return {
    source: new RuleSeriesSource(view, nextQueryTurn, missing),
    missing: () => [...missing, ...view.missing],
  };
}
