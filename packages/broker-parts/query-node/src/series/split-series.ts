import { hostLabels } from "@mon/promql/internal";
import type { HostSeries, SeriesSelector } from "@mon/store";
import type { QueryShortcuts, SeriesLister, SeriesTarget } from "@mon/store/internal";
import { wholeSeriesOf, withoutJoinedTargets } from "@mon/store/internal";
import type { Position, SplitSeries } from "./series-merger.ts";
import { entryBytes, SharedInstances } from "./shared-instances.ts";

/** The number of series examined before yielding to the event loop. */
const seriesPerTurn = 10_000;

/** Like {@link findSharedInstances}, without listing series. It may find further values. @returns undefined if the store cannot */
export async function sharedInstancesOfTargets(
  view: Pick<QueryShortcuts, "targets">,
  selectors: readonly SeriesSelector[],
  hold?: (bytes: number) => void,
): Promise<SharedInstances | undefined> {
  for (const joinsPlainTargets of [true, false]) {
    const lists: (readonly SeriesTarget[])[] = [];
    for (const selector of selectors) {
      const targets = await view.targets({ ...selector, isApproximate: true, joinsPlainTargets });
      if (targets === undefined) return undefined;
      lists.push(targets);
    }
    const targets = withoutJoinedTargets(lists.flat());
    if (targets !== undefined) return new SharedInstances(hold).addTargets(targets);
  }
  return undefined;
}

/** Finds the shared instances among the selected series, from the index alone. */
export async function findSharedInstances(
  view: SeriesLister,
  selectors: readonly SeriesSelector[],
  breathe: () => Promise<void>,
  hold?: (bytes: number) => void,
): Promise<SharedInstances> {
  const shared = new SharedInstances(hold);
  for await (const { hostId, series } of listed(view, selectors, breathe))
    for (const one of series) shared.add(hostId, one);
  return shared;
}

/** Finds the series that are stored in several pieces, from the index alone. It lists only the hosts that share an instance. */
export async function findSplitSeries(
  view: SeriesLister,
  selectors: readonly SeriesSelector[],
  shared: SharedInstances,
  breathe: () => Promise<void>,
  hold?: (bytes: number) => void,
): Promise<SplitSeries> {
  const instances = shared.values;
  if (instances.size === 0) return { instances };

  const hostIds = [...shared.hostIds].sort();
  const narrowed = selectors.map((selector) => ({ ...selector, hostIds }));
  const seen = new Set<string>();
  const ends = new Map<string, Position>();
  for await (const { hostId, series, position } of listed(view, narrowed, breathe)) {
    for (const one of series) {
      const labels = hostLabels(hostId, one);
      if (!instances.has(labels.get("instance"))) continue;
      if (seen.has(labels.key)) ends.set(labels.key, position);
      else {
        hold?.(entryBytes + labels.key.length);
        seen.add(labels.key);
      }
    }
  }
  return { instances, ends };
}

/** Whether any selected series has a stored `instance` label. */
export async function hasInstanceLabels(
  view: SeriesLister,
  selectors: readonly SeriesSelector[],
): Promise<boolean> {
  for (const { matchers = [], ...selector } of selectors) {
    const labelled = [...matchers, { label: "instance", type: "!=", value: "" } as const];
    for await (const { series } of view.series({ ...selector, matchers: labelled }))
      if (series.length > 0) return true;
  }
  return false;
}

async function* listed(
  view: SeriesLister,
  selectors: readonly SeriesSelector[],
  breathe: () => Promise<void>,
): AsyncGenerator<HostSeries & { readonly position: Position }> {
  let count = 0;
  for (const [index, selector] of selectors.entries()) {
    for await (const { hostId, series } of view.series(selector)) {
      yield { hostId, series: wholeSeriesOf(series), position: { selector: index, hostId } };
      count += series.length;
      if (count < seriesPerTurn) continue;
      count = 0;
      await breathe();
    }
  }
}
