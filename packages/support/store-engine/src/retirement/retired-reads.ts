/** Completes the catalogue's results with retired series. The catalogue is always read first, so a series that retires meanwhile is found. */

import { nextQueryTurn } from "@mon/base/node";
import {
  type CompiledMatchers,
  compareSamples,
  type HostLatest,
  type HostSeries,
  type Kind,
  type Matcher,
  type MetricEntry,
  type Series,
  type SeriesSelector,
  seriesKey,
} from "@mon/store";
import type { LatestControl, LatestSample } from "@mon/store/internal";
import {
  allTime,
  type HostArchive,
  inTurns,
  isKeyBefore,
  listMetricsInTurns,
  MetricTally,
  matcherLimits,
  StepBudget,
  selectSeriesInTurns,
  sortedInTurns,
  sumOfMetrics,
} from "@mon/store/internal";
import type { Segment } from "../segments/segment-list.ts";
import { targetLabels } from "../segments/series-parts.ts";
import { type RetiredSearchDeps, searchRetired } from "./retired-search.ts";

export interface RetiredReadDeps extends RetiredSearchDeps {
  readonly stored: HostArchive;
}

/** Hosts are completed together until they have this many series, because each search reads the indexes of all segments. */
const seriesPerPage = 131_072;
/** The approximate memory of a last value with its labels and its key. */
const foldedSeriesBytes = 700;

/** The series of one host by key, so that those of the segments can be folded with the catalogue's. */
class FoldedSeries<T extends Series> {
  readonly byKey = new Map<string, T>();

  static async of<T extends Series>(series: readonly T[] = []): Promise<FoldedSeries<T>> {
    const folded = new FoldedSeries<T>();
    for (const [index, one] of series.entries()) {
      folded.byKey.set(seriesKey(one), one);
      if (index % 4_096 === 4_095) await nextQueryTurn();
    }
    return folded;
  }

  /** Whether a series is missing, or has a smaller kind than the known one (R4). */
  isNew(series: Series): boolean {
    return series.kind < (this.byKey.get(seriesKey(series))?.kind ?? Number.POSITIVE_INFINITY);
  }

  sorted(signal?: AbortSignal): Promise<T[]> {
    return inTurns(sortedInTurns([...this.byKey.values()], isKeyBefore, new StepBudget()), () =>
      nextQueryTurn(signal),
    );
  }
}

/** Adds the last values of retired series to those that the catalogue has given for `hostIds`. */
export async function latestWithRetired(
  deps: RetiredSearchDeps,
  listed: readonly HostLatest[],
  hostIds: readonly string[],
  matchers: CompiledMatchers | undefined,
  sinceMs: number | undefined,
  { hold, signal }: LatestControl = {},
): Promise<readonly HostLatest[]> {
  const { catalogue } = deps;
  const isReached = (hostId: string): boolean =>
    (catalogue.retired.get(hostId)?.untilMs ?? Number.NaN) >= (sinceMs ?? Number.NEGATIVE_INFINITY);
  if (catalogue.retired.size === 0 || !hostIds.some(isReached)) return listed;
  const byHost = new Map(listed.map((host) => [host.hostId, host]));
  const folds = new Map<string, FoldedSeries<LatestSample>>();
  for await (const batch of searchRetired(deps, { hostIds, matchers: matchers?.source, sinceMs, signal })) {
    const { hostId } = batch;
    const known = folds.has(hostId) ? 0 : (byHost.get(hostId)?.samples.length ?? 0);
    hold?.(foldedSeriesBytes * (known + batch.all.length));
    const folded = folds.get(hostId) ?? (await FoldedSeries.of(byHost.get(hostId)?.samples));
    folds.set(hostId, folded);
    const untilMs = catalogue.retired.get(hostId)?.untilMs ?? Number.POSITIVE_INFINITY;
    // A late sample of a retired series gives it an older last value in the catalogue (R19).
    const wanted = batch.all.filter(({ series }) => {
      const last = folded.byKey.get(seriesKey(series));
      return last === undefined || last.timestampMs <= untilMs || series.kind < last.kind;
    });
    for (const sample of await batch.lastValues(wanted)) {
      const key = seriesKey(sample);
      folded.byKey.set(key, foldLastValues(sample, folded.byKey.get(key) ?? sample));
    }
  }
  for (const [hostId, folded] of folds) {
    const host = byHost.get(hostId) ?? catalogue.host(hostId) ?? catalogue.evicted.get(hostId);
    if (host !== undefined && folded.byKey.size > 0)
      byHost.set(hostId, { hostId, lastSeenMs: host.lastSeenMs, samples: await folded.sorted(signal) });
  }
  return hostIds.flatMap((hostId) => byHost.get(hostId) ?? []);
}

function foldLastValues(a: LatestSample, b: LatestSample): LatestSample {
  const order = a.timestampMs - b.timestampMs || compareSamples(a, b);
  return { ...(order > 0 ? a : b), kind: Math.min(a.kind, b.kind) as Kind };
}

/** Lists the selected series of the catalogue and the retired ones, in order of host id. */
export async function* seriesWithRetired(
  deps: RetiredReadDeps,
  selector: SeriesSelector,
): AsyncGenerator<HostSeries> {
  const { retired } = deps.catalogue;
  let page: HostSeries[] = [];
  let series = 0;
  let after = "";
  for await (const host of catalogueSeries(deps, selector)) {
    page.push(host);
    series += host.series.length + (retired.get(host.hostId)?.count ?? 0);
    if (retired.size > 0 && series < seriesPerPage) continue;
    yield* retired.size === 0 ? page : await completePage(deps, selector, page, after, host.hostId);
    [page, series, after] = [[], 0, host.hostId];
  }
  yield* await completePage(deps, selector, page, after);
}

function catalogueSeries(
  { catalogue, stored }: RetiredReadDeps,
  selector: SeriesSelector,
): AsyncGenerator<HostSeries> {
  return selectSeriesInTurns(catalogue, selector, () => nextQueryTurn(selector.signal), stored);
}

/** Adds the retired series of the hosts whose ids follow `after`, up to `last`. */
async function completePage(
  deps: RetiredSearchDeps,
  selector: SeriesSelector,
  page: readonly HostSeries[],
  after: string,
  last?: string,
): Promise<HostSeries[]> {
  const { matchers, range, signal } = selector;
  const hostIds = hostsWithRetired(deps, selector).filter(
    (id) => id > after && (last === undefined || id <= last),
  );
  const byHost = new Map(page.map(({ hostId, series }) => [hostId, series]));
  const folds = new Map<string, FoldedSeries<Series>>();
  for await (const batch of searchRetired(deps, { hostIds, matchers, sinceMs: range?.startMs, signal })) {
    const folded = folds.get(batch.hostId) ?? (await FoldedSeries.of(byHost.get(batch.hostId)));
    folds.set(batch.hostId, folded);
    for (const { series } of await batch.confirm(batch.all.filter((one) => folded.isNew(one.series))))
      folded.byKey.set(seriesKey(series), series);
  }
  for (const [hostId, folded] of folds)
    if (folded.byKey.size > 0) byHost.set(hostId, await folded.sorted(signal));
  return [...byHost.keys()].sort().map((hostId) => ({ hostId, series: byHost.get(hostId)! }));
}

/** Returns the hosts of a selector whose retired series may have samples in its range. */
function hostsWithRetired({ catalogue }: RetiredSearchDeps, { hostIds, range }: SeriesSelector): string[] {
  return [...new Set(hostIds ?? catalogue.retired.keys())].filter((hostId) => {
    const retired = catalogue.retired.get(hostId);
    if (retired === undefined || range === undefined) return retired !== undefined;
    const { firstSeenMs } = catalogue.host(hostId) ?? catalogue.evicted.get(hostId)!;
    return retired.untilMs >= range.startMs && firstSeenMs <= range.endMs;
  });
}

/** Implements `Inventory.metrics`. It holds the catalogue's series of the hosts with retired ones, and only counts the latter. */
export async function metricsWithRetired(
  deps: RetiredReadDeps,
  selector: SeriesSelector,
): Promise<MetricEntry[]> {
  const { matchers, range, signal } = selector;
  const listed = await listMetricsInTurns(deps.catalogue, selector, () => nextQueryTurn(signal), deps.stored);
  const hostIds = selector.isForLatest ? [] : hostsWithRetired(deps, selector);
  if (hostIds.length === 0) return listed;
  if (selector.isForLabelNames && (matchers?.length ?? 0) < matcherLimits.matchers)
    return await withRetiredLabelNames(deps, selector, listed);
  const folds = new Map<string, FoldedSeries<Series>>();
  for await (const { hostId, series } of catalogueSeries(deps, { ...selector, hostIds }))
    folds.set(hostId, await FoldedSeries.of(series));
  const tally = new MetricTally();
  for await (const batch of searchRetired(deps, { hostIds, matchers, sinceMs: range?.startMs, signal })) {
    const folded = folds.get(batch.hostId);
    for (const { series } of await batch.confirm(
      batch.all.filter((one) => folded?.isNew(one.series) ?? true),
    ))
      tally.add(series, folded?.byKey.has(seriesKey(series)) ? 0 : 1);
  }
  return sumOfMetrics([...listed, ...tally.entries()]);
}

/** Adds metrics for the label names that only retired series have. The segments' indexes show which are worth a search. */
async function withRetiredLabelNames(
  deps: RetiredReadDeps,
  selector: SeriesSelector,
  listed: readonly MetricEntry[],
): Promise<MetricEntry[]> {
  const entries = [...listed];
  const known = new Set(listed.flatMap(({ labelNames }) => labelNames));
  const matchersWith = (label: string): Matcher[] => [
    ...(selector.matchers ?? []),
    { label, type: "!=", value: "" },
  ];
  // Every retired series has an instance. If that is not known yet, one search finds all names.
  const names = new Set(["instance"]);
  if (known.has("instance")) {
    using pinned = deps.segments.pin({ ...allTime, startMs: selector.range?.startMs ?? allTime.startMs });
    for (const segment of pinned.segments) {
      await addLabelNames(segment, names, known, deps.noteUnreadable);
      await nextQueryTurn(selector.signal);
    }
  }
  for (const name of names) {
    if (known.has(name)) continue;
    for (const entry of await metricsWithRetired(deps, {
      ...selector,
      matchers: matchersWith(name),
      isForLabelNames: false,
    })) {
      entries.push(entry);
      for (const other of entry.labelNames) known.add(other);
    }
  }
  return entries;
}

/** Adds the label names of all series of a segment. It may leave out those that are `known`. */
async function addLabelNames(
  segment: Segment,
  names: Set<string>,
  known: ReadonlySet<string>,
  onDamage: (reason: string) => void,
): Promise<void> {
  const directory = await segment.readableDirectory(onDamage);
  if (directory === undefined) return;
  for (const name of targetLabels) if (!known.has(name) && directory.targets.hasLabel(name)) names.add(name);
  for (const name of directory.labels?.names ?? []) if (name !== "__name__") names.add(name);
  for (const span of directory.labels === undefined ? directory.groups : []) {
    const [group] = await segment.file.groups([span]);
    if (group === undefined) onDamage(segment.noteDamagedFileBlock());
    for (let shape = 0; group !== undefined && shape < group.shapeCount; shape++)
      for (const { name } of group.shapes.at(shape).labels) names.add(name);
  }
}
