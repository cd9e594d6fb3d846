import {
  type ColumnSlice,
  type HostSeries,
  type MetricStore,
  type Series,
  type SeriesRun,
  usefulReduction,
} from "@mon/store";
import type { RangePlan } from "./range-plan.ts";

/** Where samples come from: what a range query needs of a store. */
export type SampleSource = Pick<MetricStore, "series" | "read" | "select">;

/** Samples of a host, in order of time. */
export interface SampleSlice extends Pick<ColumnSlice, "conflicts" | "missing" | "ageMs"> {
  readonly columns: readonly (SeriesRun & { readonly flags?: Uint32Array })[];
}

/** The series of a host, and a function that reads their samples. */
export interface HostSamples extends HostSeries {
  readonly read: (wants: (series: Series) => boolean) => AsyncIterable<SampleSlice> | Iterable<SampleSlice>;
}

/** The number of series after which a batch of hosts is passed to the store's `select`. */
const seriesPerSelection = 262_144;
/** `select` holds a whole host in memory, so it is used only for hosts with at most this many samples, assuming one every 15 s. */
const hostSamplesMax = 1_048_576;
const usualIntervalMs = 15_000;

/**
 * Yields the hosts of a query in order of id. Small hosts are read in batches with `select`, and others one by one with `read`.
 *
 * @param selectedSeriesMax - the most series that a host may have to be read with `select`; 0 disables it
 */
export async function* hostSamples(
  store: SampleSource,
  plan: RangePlan,
  selectedSeriesMax: number,
  signal: AbortSignal | undefined,
): AsyncGenerator<HostSamples> {
  const { range } = plan.selector;
  const selector = { ...plan.selector, ...(signal && { signal }) };
  const request = {
    ...range,
    ...(plan.ageMsMax > 0 && { ageMsMax: plan.ageMsMax }),
    ...(signal && { signal }),
  };
  // `select` returns no sample flags and does not read from replicas, so queries that need either must use `read`.
  const isSelectable = store.select !== undefined && plan.reduction !== undefined && plan.ageMsMax === 0;
  const affordable = (hostSamplesMax * usualIntervalMs) / (range.endMs - range.startMs + 1);
  const seriesMax = isSelectable ? Math.min(selectedSeriesMax, affordable) : 0;
  const waiting = new Map<string, HostSeries>();
  let waitingSeries = 0;

  async function* selected(): AsyncGenerator<HostSamples> {
    if (waiting.size === 0) return;
    const selection = {
      ...selector,
      hostIds: [...waiting.keys()],
      reduction: usefulReduction(plan.reduction!),
    };
    for await (const { hostId, runs, missing } of store.select!(selection))
      yield { ...waiting.get(hostId)!, read: () => [{ columns: runs, conflicts: 0, missing }] };
    waiting.clear();
    waitingSeries = 0;
  }

  for await (const host of store.series(selector)) {
    const { hostId, series } = host;
    const isSmall = series.length <= seriesMax;
    if (isSmall) {
      waiting.set(hostId, host);
      waitingSeries += series.length;
    }
    if (!isSmall || waitingSeries >= seriesPerSelection) yield* selected();
    if (!isSmall) yield { ...host, read: (wants) => store.read({ hostId, ...request, wants }) };
  }
  yield* selected();
}
