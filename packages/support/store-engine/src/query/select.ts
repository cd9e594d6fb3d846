import { nextQueryTurn } from "@mon/base/node";
import {
  blockMs,
  type HostRuns,
  type HostSeries,
  type SampleSelector,
  type Series,
  type SeriesSelector,
  type TimeRange,
} from "@mon/store";
import type { SeriesTarget } from "@mon/store/internal";
import { HeldMemory, isKeyBefore } from "@mon/store/internal";
import { describeLoss, type Loss, touches } from "../database/damage.ts";
import type { HeadPart, PinnedParts } from "../head/head-index.ts";
import type { Segment, SegmentList } from "../segments/segment-list.ts";
import { seriesOf, targetLabels } from "../segments/series-parts.ts";
import type { FoundHost } from "./findings.ts";
import type { FoundExtent } from "./found-extents.ts";
import { LabelNames } from "./label-names.ts";
import { LabelValues } from "./label-values.ts";
import { readFound } from "./read-found.ts";
import { type FoundSeries, Search, type SearchOptions } from "./search.ts";
import { SeriesReader } from "./series-reader.ts";

export interface SelectDeps {
  readonly segments: Pick<SegmentList, "pin">;
  readonly head: { pin(range: TimeRange): PinnedParts };
  readonly losses: readonly Loss[];
  /** Called with a message about data that cannot be read. */
  readonly noteUnreadable: (reason: string) => void;
}

type RangeSelector = SeriesSelector & { readonly range: TimeRange };

/** The series that are listed between two turns of the event loop. */
const seriesPerTurn = 1_000;
/** The approximate memory of a listed series. */
const listedSeriesBytes = 200;

interface ListOptions {
  /** Whether a series is left out if its samples in the first block of the range are all before the range. */
  readonly isExact?: boolean;
  readonly isSorted?: boolean;
}

/** Lists the series that the segments and the head have in a range. */
export async function* listSeries(
  deps: SelectDeps,
  selector: RangeSelector,
  { isExact = false, isSorted = true }: ListOptions = {},
): AsyncGenerator<HostSeries> {
  const isDoubtful = (one: FoundSeries): boolean =>
    mayBeDeleted(one) || (isExact && mayEndBefore(one, selector.range.startMs));
  using view = pinView(deps, selector.range);
  using held = new HeldMemory(selector.memory);
  const search = await searchIn(view, selector, held);
  for (const reason of search.missing) deps.noteUnreadable(reason);
  let listed = 0;
  let paidSeries = seriesPerTurn;
  for (const host of search.hosts()) {
    const found = search.seriesOf(host);
    if (found.length > paidSeries) held.hold(listedSeriesBytes * (found.length - paidSeries));
    paidSeries = Math.max(paidSeries, found.length);
    const series = found.some(isDoubtful)
      ? await withSamples(host, found, selector, isDoubtful)
      : found.map(({ shape, target, kind }) => seriesOf(shape, target, kind));
    if (series.length > 0) yield { hostId: host.hostId, series: isSorted ? inOrderOfKeys(series) : series };
    listed += series.length;
    if (listed < seriesPerTurn) continue;
    listed = 0;
    await nextQueryTurn(selector.signal);
    selector.signal?.throwIfAborted();
  }
}

/** Lists the targets of {@link listSeries}. @returns undefined while there are tombstones, which may hide all samples of a series */
export async function listTargets(
  deps: SelectDeps,
  selector: RangeSelector,
): Promise<SeriesTarget[] | undefined> {
  using view = pinView(deps, selector.range);
  if (!selector.isApproximate && view.segments.some(({ tombstones }) => tombstones.length > 0))
    return undefined;
  using held = new HeldMemory(selector.memory);
  const { targetsMax } = selector;
  const search = await searchIn(view, selector, { isForTargets: true, targetsMax, hold: held.hold });
  for (const reason of search.missing) deps.noteUnreadable(reason);
  return search.hasTooMany ? undefined : search.targets(selector);
}

/** Lists the values of a label in {@link listSeries}. @returns undefined if deleted or expired samples may hide one of them */
export async function listLabelValues(
  deps: SelectDeps,
  label: string,
  selector: RangeSelector,
): Promise<string[] | undefined> {
  using view = pinView(deps, selector.range);
  const isOfTarget = targetLabels.has(label);
  if (
    isOfTarget &&
    view.segments.some(({ tombstones, expiry }) => tombstones.length > 0 || expiry !== undefined)
  )
    return undefined;
  const values = new LabelValues(label);
  using held = new HeldMemory(selector.memory);
  const search = await searchIn(
    view,
    { ...selector, isApproximate: false },
    isOfTarget ? { isForTargets: true, hold: held.hold } : { values, hold: held.hold },
  );
  for (const reason of search.missing) deps.noteUnreadable(reason);
  for (const { labels } of isOfTarget ? search.targets() : []) {
    const target = { name: "", labels };
    if (values.needs(target)) values.add(target, true);
  }
  return values.finish();
}

/**
 * Lists the label names in {@link listSeries}, with an empty one if there is any series.
 *
 * @returns undefined if deleted or expired samples may hide one of them
 */
export async function listLabelNames(
  deps: SelectDeps,
  selector: RangeSelector,
): Promise<Set<string> | undefined> {
  using view = pinView(deps, selector.range);
  if (view.segments.some(({ tombstones, expiry }) => tombstones.length > 0 || expiry !== undefined))
    return undefined;
  using held = new HeldMemory(selector.memory);
  const exact = { ...selector, isApproximate: false };
  const ofTargets = await searchIn(view, exact, { isForTargets: true, hold: held.hold });
  const names = new Set(ofTargets.isEmpty ? [] : ["", ...ofTargets.targetLabelNames()]);
  const values = new LabelNames();
  const ofShapes = new Search(exact, { values, hold: held.hold });
  // The head is in memory, and mostly has all names.
  if (!ofTargets.isEmpty) await ofShapes.addHead(view.head);
  if (!ofTargets.isEmpty) await ofShapes.addSegments(view.segments);
  for (const reason of [...ofTargets.missing, ...ofShapes.missing]) deps.noteUnreadable(reason);
  for (const name of values.confirmed) names.add(name);
  return names;
}

export function mayBeDeleted({ extents, heads }: FoundSeries): boolean {
  return heads.length === 0 && extents.every(({ deleted }) => deleted !== undefined);
}

/** Whether the index cannot show that a series has a sample from a timestamp on. */
function mayEndBefore({ extents, heads }: FoundSeries, startMs: number): boolean {
  const lastStartMs = ({ place, hours }: FoundExtent): number =>
    place.host.firstBlockMs + (31 - Math.clz32(hours & place.hours)) * blockMs;
  return heads.length === 0 && extents.every((extent) => lastStartMs(extent) < startMs);
}

/** Lists the series that have samples in the range. Where a tombstone or the range covers a part of an hour, only the pages show that. */
async function withSamples(
  host: FoundHost,
  found: readonly FoundSeries[],
  { range, signal }: RangeSelector,
  isDoubtful: (series: FoundSeries) => boolean,
): Promise<Series[]> {
  const series = found
    .filter((one) => !isDoubtful(one))
    .map(({ shape, target, kind }) => seriesOf(shape, target, kind));
  const reader = new SeriesReader(range, new Set(), signal);
  for await (const part of reader.read([{ host, series: () => found.filter(isDoubtful) }]))
    for (const one of part.series) series.push(one.series);
  return series;
}

/** Reads the series of a selector from the segments and the head. `selectWithChunks` adds what LevelDB has. */
export async function* selectSeries(deps: SelectDeps, selector: SampleSelector): AsyncGenerator<HostRuns> {
  for await (const results of selectTogether(deps, selector)) for (const result of results) yield result;
}

/** Like {@link selectSeries}, but yields the results of small hosts together. */
export async function* selectTogether(
  deps: SelectDeps,
  selector: SampleSelector,
): AsyncGenerator<readonly HostRuns[]> {
  using view = pinView(deps, selector.range);
  using held = new HeldMemory(selector.memory);
  const search = await searchIn(view, selector, held);
  const { startMs, endMs } = selector.range;
  const losses = deps.losses.filter((loss) => touches(loss, startMs, endMs)).map(describeLoss);
  let named = 0;
  const takeMissing = (count: number): string[] => {
    const damage = named >= count ? [] : [...search.missing].slice(named, count);
    named += damage.length;
    for (const reason of damage) deps.noteUnreadable(reason);
    return losses.length === 0 ? damage : [...losses.splice(0), ...damage];
  };
  let isFirst = true;
  for await (const results of readFound(search, view.segments, selector, takeMissing)) {
    yield isFirst ? results.with(0, withTargets(results[0]!, search)) : results;
    isFirst = false;
  }
  // A loss may be the reason why nothing was found. Only a host's result has `missing`, so an empty one is yielded.
  const missing = takeMissing(search.missing.size);
  if (missing.length > 0) yield [{ hostId: selector.hostIds?.[0] ?? "", runs: [], missing }];
}

/** A reader needs at most one of the two lists, so each is made when it is requested. */
function withTargets(host: HostRuns, search: Search): HostRuns {
  return Object.defineProperties(host, {
    targets: { get: () => search.targets({ joinsPlainTargets: true }) },
    sharedTargets: { get: () => search.sharedTargets() },
  });
}

/** The segments and the durable part of the head at one moment. */
export interface View extends Disposable {
  readonly segments: readonly Segment[];
  readonly head: readonly HeadPart[];
}

export function pinView({ segments, head }: Pick<SelectDeps, "segments" | "head">, range: TimeRange): View {
  const pinned = segments.pin(range);
  const pinnedHead = head.pin(range);
  return {
    segments: pinned.segments,
    head: pinnedHead.parts,
    [Symbol.dispose]() {
      pinned[Symbol.dispose]();
      pinnedHead[Symbol.dispose]();
    },
  };
}

async function searchIn(
  { segments, head }: View,
  selector: RangeSelector,
  options?: SearchOptions,
): Promise<Search> {
  const search = new Search(selector, options);
  selector.signal?.throwIfAborted();
  // The negation also catches NaN.
  if (!(selector.range.startMs <= selector.range.endMs)) return search;
  await search.addSegments(segments);
  await search.addHead(head);
  return search;
}

function inOrderOfKeys(series: readonly Series[]): readonly Series[] {
  return series.length < 2 ? series : series.toSorted((a, b) => (isKeyBefore(a, b) ? -1 : 1));
}
