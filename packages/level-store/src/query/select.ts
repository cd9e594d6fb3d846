import { setImmediate as nextTurn } from "node:timers/promises";
import {
  type HostRuns,
  type HostSeries,
  type SampleSelector,
  type Series,
  type SeriesRun,
  type SeriesSelector,
  type SeriesTarget,
  seriesKey,
  type TimeRange,
} from "@mon/store";
import { describeLoss, type Loss, touches } from "../database/damage.ts";
import type { Head } from "../head/head.ts";
import type { Segment, SegmentList } from "../segments/segment-list.ts";
import { seriesOf } from "../segments/series-parts.ts";
import type { WantedHost } from "./read-batches.ts";
import {
  type FoundHost,
  type FoundSeries,
  type PinnedGeneration,
  Search,
  type SearchOptions,
} from "./search.ts";
import { SeriesReader } from "./series-reader.ts";

export interface SelectDeps {
  readonly segments: SegmentList;
  readonly head: Pick<Head, "generations">;
  readonly losses: readonly Loss[];
  /** Called with a message about data that cannot be read. */
  readonly noteUnreadable: (reason: string) => void;
}

type RangeSelector = SeriesSelector & { readonly range: TimeRange };

/** The series that are listed between two turns of the event loop. */
const seriesPerTurn = 2_000;

/** Lists the series that the segments and the head have in a range. LevelDB must have no chunks. */
export async function* listSeries(deps: SelectDeps, selector: RangeSelector): AsyncGenerator<HostSeries> {
  using view = pinView(deps, selector.range);
  const search = await searchIn(view, selector);
  for (const reason of search.missing) deps.noteUnreadable(reason);
  let listed = 0;
  for (const host of search.hosts()) {
    const found = search.seriesOf(host);
    const series = found.some(mayBeDeleted)
      ? await withoutDeleted(host, found, selector)
      : found.map(({ shape, target, kind }) => seriesOf(shape, target, kind));
    if (series.length > 0) yield { hostId: host.hostId, series: inOrderOfKeys(series) };
    listed += series.length;
    if (listed < seriesPerTurn) continue;
    listed = 0;
    await nextTurn();
    selector.signal?.throwIfAborted();
  }
}

/** Lists the targets of {@link listSeries}. @returns undefined while there are tombstones, which may hide all samples of a series */
export async function listTargets(
  deps: SelectDeps,
  selector: RangeSelector,
): Promise<SeriesTarget[] | undefined> {
  using view = pinView(deps, selector.range);
  if (view.segments.some(({ tombstones }) => tombstones.length > 0)) return undefined;
  const search = await searchIn(view, selector, { isForTargets: true });
  for (const reason of search.missing) deps.noteUnreadable(reason);
  return await search.targetsInRange();
}

export function mayBeDeleted({ extents, heads }: FoundSeries): boolean {
  return heads.length === 0 && extents.every(({ deleted }) => deleted !== undefined);
}

/** Lists the series that have samples left. Where tombstones cover a part of an hour, only the pages show that. */
async function withoutDeleted(
  host: FoundHost,
  found: readonly FoundSeries[],
  { range, signal }: RangeSelector,
): Promise<Series[]> {
  const series = found
    .filter((one) => !mayBeDeleted(one))
    .map(({ shape, target, kind }) => seriesOf(shape, target, kind));
  const reader = new SeriesReader(range, new Set(), signal);
  for await (const part of reader.read([{ host, series: () => found.filter(mayBeDeleted) }]))
    for (const one of part.series) series.push(one.series);
  return series;
}

/** Reads the series of a selector from the segments and the head. `selectWithChunks` adds what LevelDB has. */
export async function* selectSeries(deps: SelectDeps, selector: SampleSelector): AsyncGenerator<HostRuns> {
  using view = pinView(deps, selector.range);
  const search = await searchIn(view, selector);
  const { startMs, endMs } = selector.range;
  const losses = deps.losses.filter((loss) => touches(loss, startMs, endMs)).map(describeLoss);
  let named = 0;
  const takeMissing = (): string[] => {
    const damage = named === search.missing.size ? [] : [...search.missing].slice(named);
    named += damage.length;
    for (const reason of damage) deps.noteUnreadable(reason);
    return [...losses.splice(0), ...damage];
  };
  const hosts = search.hosts();
  const reader = new SeriesReader(selector.range, search.missing, selector.signal);
  let targets: HostRuns["targets"] = search.targets();
  let runs: SeriesRun[] = [];
  for await (const { hostId, series, isLast } of reader.read(wantedOf(search, hosts))) {
    for (const { series: one, timestampsMs, values } of series)
      runs.push({ series: one, timestampsMs, values });
    if (!isLast) continue;
    const own = runs;
    const release = (): void => {
      if (runs === own) reader.reuseMemory();
    };
    yield { hostId, runs, missing: takeMissing(), targets, release };
    targets = undefined;
    runs = [];
  }
  // A loss may be the reason why nothing was found. Only a host's result has `missing`, so an empty one is yielded.
  const missing = takeMissing();
  if (missing.length > 0) yield { hostId: selector.hostIds?.[0] ?? "", runs: [], missing };
}

/** The segments and the durable part of the head at one moment. */
export interface View extends Disposable {
  readonly segments: readonly Segment[];
  readonly generations: readonly PinnedGeneration[];
}

export function pinView({ segments, head }: SelectDeps, range: TimeRange): View {
  const pinned = segments.pin(range);
  const unpin = head.generations.map((generation) => generation.pin());
  return {
    segments: pinned.segments,
    generations: head.generations.map((generation) => ({ generation, entries: generation.durableCount })),
    [Symbol.dispose]() {
      pinned[Symbol.dispose]();
      for (const end of unpin) end();
    },
  };
}

async function searchIn(
  { segments, generations }: View,
  selector: RangeSelector,
  options?: SearchOptions,
): Promise<Search> {
  const search = new Search(selector, options);
  selector.signal?.throwIfAborted();
  // The negation also catches NaN.
  if (!(selector.range.startMs <= selector.range.endMs)) return search;
  await search.addSegments(segments);
  for (const generation of generations) await search.addGeneration(generation);
  return search;
}

function* wantedOf(search: Search, hosts: readonly FoundHost[]): Generator<WantedHost> {
  for (const host of hosts)
    yield { host, extents: search.extentsOf(host), series: () => byCoverage(search.seriesOf(host)) };
}

/**
 * Puts series that cover the same hours next to each other. Neighbours with equal timestamps share one array, and the PromQL engine
 * finds their windows only once.
 */
function byCoverage(series: readonly FoundSeries[]): readonly FoundSeries[] {
  if (series.length < 3) return series;
  const first = coverageOf(series[0]!);
  if (series.every((one) => coverageOf(one) === first)) return series;
  return [...Map.groupBy(series, coverageOf).values()].flat();
}

/** Returns a hash of the hours in which a series has pages. */
function coverageOf({ extents }: FoundSeries): number {
  let hash = 0;
  for (let i = 0; i < extents.length; i++) hash = (Math.imul(31, hash) + extents[i]!.hours) | 0;
  return hash;
}

function inOrderOfKeys(series: readonly Series[]): readonly Series[] {
  if (series.length < 2) return series;
  const keyed = series.map((one) => ({ one, key: seriesKey(one) }));
  return keyed.sort((a, b) => (a.key < b.key ? -1 : 1)).map(({ one }) => one);
}
