import { nextQueryTurn } from "@mon/base/node";
import { BaseView, type QueryView } from "@mon/query";
import type { HostRuns, Kind, Matcher, SampleSelector, Series, TimeRange } from "@mon/store";
import {
  instanceOf,
  isHistogramPart,
  isInSubset,
  listSubset,
  type SeriesSubset,
  samplesIn,
} from "@mon/store/internal";
import type { SeriesSelection } from "../series/series-selection.ts";
import { SharedInstances } from "../series/shared-instances.ts";

/** What the index knows of the selected series. */
export interface Survey {
  readonly seriesCount: number;
  /** The number of series of each value of `instance`. */
  readonly instances: ReadonlyMap<string, number>;
  /** The values of `instance` whose series may be stored in several pieces. With them, the read need not list the series again. */
  readonly shared: SharedInstances;
  /** The kind of each metric's samples. */
  readonly kinds: ReadonlyMap<string, Kind>;
  /** A few evenly spaced series, which are read to estimate the number of samples per series. */
  readonly probes: readonly Probe[];
}

interface Probe {
  readonly hostId: string;
  readonly series: Series;
}

/** The range and the signal of a read. */
interface Scope {
  readonly range: TimeRange;
  readonly signal: AbortSignal;
}

/** The maximum number of probes. Beyond it, every second probe is dropped. */
const probesMax = 32;
/** The share of `samplesMax` that the sampled series are planned to use. The rest allows for the error of the estimate. */
const plannedShare = 0.8;
/** The maximum number of series to examine. A PromQL selector has the same limit. */
const seriesMax = 1_000_000;

/** What the stores know of the live series without listing them. */
export type Outline = Pick<Survey, "seriesCount" | "kinds">;

/** Estimates the selection from the lists of metrics. @returns undefined if it has too many series to examine them all */
export async function outlineOf(
  view: QueryView,
  { branches }: SeriesSelection,
  signal: AbortSignal,
): Promise<Outline | undefined> {
  const kinds = new Map<string, Kind>();
  let seriesCount = 0;
  for (const { matchers } of branches) {
    for (const { name, kind, series } of await view.metrics({
      matchers,
      isApproximate: true,
      isForLatest: true,
      signal,
    })) {
      if (!kinds.get(name)) kinds.set(name, kind);
      seriesCount += series;
    }
  }
  return seriesCount > seriesMax ? undefined : { seriesCount, kinds };
}

/** Lists the selected float series from the index. O(series). */
export async function surveyOf(view: QueryView, selection: SeriesSelection, scope: Scope): Promise<Survey> {
  const instances = new Map<string, number>();
  const shared = new SharedInstances();
  const kinds = new Map<string, Kind>();
  let probes: Probe[] = [];
  let seriesCount = 0;
  let stride = 1;
  for await (const { hostId, series: all } of selection.list(view, scope)) {
    for (const series of all) {
      if (isHistogramPart(series)) continue;
      const instance = instanceOf(hostId, series);
      instances.set(instance, (instances.get(instance) ?? 0) + 1);
      shared.add(hostId, series);
      if (!kinds.get(series.name)) kinds.set(series.name, series.kind);
      if (seriesCount++ % stride !== 0) continue;
      probes.push({ hostId, series });
      if (probes.length <= probesMax) continue;
      probes = probes.filter((_, index) => index % 2 === 0);
      stride *= 2;
    }
  }
  return { seriesCount, instances, shared: shared.complete(), kinds, probes };
}

/** Estimates how many of the series can be read within `samplesMax`. Returns the survey's `seriesCount` if all can. */
export async function affordableSeries(
  view: QueryView,
  { seriesCount, probes }: Survey,
  samplesMax: number,
  scope: Scope,
): Promise<number> {
  const rangeMs = scope.range.endMs - scope.range.startMs + 1;
  // The probes need not be read if even one sample per second would fit.
  if ((seriesCount * rangeMs) / 1_000 <= samplesMax) return Math.min(seriesCount, seriesMax);
  const reduction = { keep: "ends", endMs: 0, stepMs: 0, rangeMs } as const;
  let samples = 0;
  for (const { hostId, series } of probes) {
    const labels = [{ name: "__name__", value: series.name }, ...series.labels];
    const matchers = labels.map(({ name, value }): Matcher => ({ label: name, type: "=", value }));
    for await (const { runs } of view.select({ ...scope, hostIds: [hostId], matchers, reduction }))
      for (const run of runs)
        if (run.series.labels.length === series.labels.length) samples += samplesIn(run);
  }
  const fitting = samplesMax / (samples / probes.length);
  return Math.min(seriesMax, fitting >= seriesCount ? seriesCount : Math.floor(plannedShare * fitting));
}

/**
 * Returns a view that has about `count` of the surveyed series. Each instance gets the same number, or all that it has, so that every
 * host is examined and a large one cannot displace the others. A hash of the labels decides, which makes the sample repeatable.
 */
export function sampledView(view: QueryView, { instances }: Survey, count: number): QueryView {
  const quota = evenQuota([...instances.values()], count);
  const shares = new Map<string, number>();
  for (const [instance, size] of instances) if (size > quota) shares.set(instance, quota / size);
  return new SampledView(view, { shares });
}

/** It has no shortcuts, because they would bypass the sampling, or let its results be cached. */
class SampledView extends BaseView implements QueryView {
  readonly #view: QueryView;
  readonly #subset: SeriesSubset;

  constructor(view: QueryView, subset: SeriesSubset) {
    super();
    this.#view = view;
    this.#subset = subset;
  }

  get missing(): ReadonlySet<string> {
    return this.#view.missing;
  }

  readonly latest: QueryView["latest"] = (...request) => this.#view.latest(...request);
  readonly metrics: QueryView["metrics"] = (selector) => this.#view.metrics(selector);
  readonly hosts: QueryView["hosts"] = (request) => this.#view.hosts(request);
  readonly hostsPage: QueryView["hostsPage"] = (request) => this.#view.hostsPage(request);
  readonly series: QueryView["series"] = (selector) =>
    listSubset(this.#view.series(selector), this.#subset, () => nextQueryTurn(selector.signal));

  async *select(selector: SampleSelector): AsyncGenerator<HostRuns> {
    const subset = this.#subset;
    // A store may ignore the subset.
    for await (const host of this.#view.select({ ...selector, subset }))
      yield { ...host, runs: host.runs.filter(({ series }) => isInSubset(subset, host.hostId, series)) };
  }
}

/** Returns the quota at which the sizes, each capped at the quota, add up to `total`. */
function evenQuota(sizes: readonly number[], total: number): number {
  let left = total;
  for (const [index, size] of Float64Array.from(sizes).sort().entries()) {
    const quota = left / (sizes.length - index);
    if (size > quota) return quota;
    left -= size;
  }
  return Number.POSITIVE_INFINITY;
}
