import type { Series } from "../sample/sample.ts";
import type { MetricEntry, SeriesSelector } from "../store.ts";
import type { Catalogue } from "./catalogue.ts";
import type { HostArchive } from "./host-archive.ts";
import { MetricTally } from "./metric-tally.ts";
import {
  type CompiledSelector,
  compiled,
  type EvictedRun,
  pause,
  selection,
  seriesReadBack,
} from "./selection.ts";
import { lookSteps, StepBudget } from "./turns.ts";

/**
 * Lists the metrics of the selected series, sorted by name, for the hosts in memory only. O(distinct series found) if the
 * selector does not restrict hosts or time; otherwise it costs as much as `selectSeries`.
 *
 * @throws {StoreError} STORE_MATCHER_INVALID
 */
export function listMetrics(catalogue: Catalogue, selector: SeriesSelector): MetricEntry[] {
  const tally = new MetricTally();
  for (const found of sharedSeries(catalogue, { ...compiled(selector), isUnsorted: true })) {
    if (found === "restart") tally.clear();
    else if (found !== undefined && "series" in found) tally.add(found.series, found.count);
  }
  return tally.entries();
}

/**
 * As {@link listMetrics}, but includes evicted hosts and yields to the event loop every few milliseconds.
 *
 * @param breathe - yields to the event loop
 * @param archive - has the hosts that the catalogue has evicted; absent when it evicts none
 */
export async function listMetricsInTurns(
  catalogue: Catalogue,
  selector: SeriesSelector,
  breathe: () => Promise<void>,
  archive?: HostArchive,
): Promise<MetricEntry[]> {
  const query = { ...compiled(selector), isUnsorted: true };
  const tally = new MetricTally();
  for (const found of sharedSeries(catalogue, query)) {
    if (found === undefined) await pause(selector, breathe);
    else if (found === "restart") tally.clear();
    else if ("series" in found) tally.add(found.series, found.count);
    else
      for await (const { series } of seriesReadBack(catalogue, found.evicted, query, breathe, archive))
        for (const one of series) tally.add(one, 1);
  }
  return tally.entries();
}

/** A series that stands for `count` series with the same name, kind and label names. */
interface SharedSeries {
  readonly series: Series;
  readonly count: number;
}

/**
 * Yields the selected series in memory, the evicted hosts that must be read, and undefined where the caller should pause. It
 * yields "restart" and starts over if series numbers were reassigned or hosts were evicted. A selector on metric names alone is
 * answered without reading evicted hosts.
 */
function* sharedSeries(
  catalogue: Catalogue,
  query: CompiledSelector,
): Generator<SharedSeries | EvictedRun | undefined | "restart", void> {
  const { table } = catalogue;
  const { selector, matchers } = query;
  const { onSeries } = matchers;
  const budget = new StepBudget();
  if (selector.hostIds !== undefined || selector.range !== undefined || matchers.onHost.length > 0) {
    for (const found of selection(catalogue, query)) {
      if (found === undefined || "evicted" in found) {
        yield found;
        continue;
      }
      for (const one of found.series) {
        yield { series: one, count: 1 };
        if (budget.isOver(lookSteps)) yield;
      }
    }
    return;
  }
  for (let isDone = false; !isDone; ) {
    const { evictions } = catalogue;
    const evicted = catalogue.evicted.ids();
    const numbers = (yield* table.select(onSeries, budget)) ?? table.all();
    const { generation } = table;
    const isChanged = (): boolean => table.generation !== generation || catalogue.evictions !== evictions;
    for (const number of numbers) {
      if (table.has(number)) {
        const series = { ...table.at(number), kind: table.smallestKind(number) };
        yield { series, count: table.hostCount(number) };
      }
      if (budget.isOver(2 * lookSteps)) yield;
      if (isChanged()) break;
    }
    isDone = !isChanged();
    if (!isDone) yield "restart";
    else if (onSeries.every(({ label }) => label === "__name__")) {
      for (const { series, count } of catalogue.evicted.metrics.variants())
        if (matchers.matchesSeries(series)) yield { series, count };
    } else if (evicted.length > 0 && (yield* catalogue.evicted.metrics.mayMatch(matchers, budget)))
      yield { evicted };
  }
}
