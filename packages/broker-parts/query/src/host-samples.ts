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

/** The series of a host, and a way to their samples. */
export interface HostSamples extends HostSeries {
  readonly read: (wants: (series: Series) => boolean) => AsyncIterable<SampleSlice> | Iterable<SampleSlice>;
}

/** Series of the hosts that are selected at once. */
const seriesPerSelection = 262_144;
/** A selection holds a host whole, so it is for hosts with at most so many samples, if each series has one every 15 s. */
const hostSamplesMax = 1_048_576;
const usualIntervalMs = 15_000;

/**
 * The hosts of a query in order of id. Each is read by itself, slice by slice, unless many may be selected at once.
 *
 * @param selectedSeriesMax - hosts with at most so many series may be selected; 0 for none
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
  // Selections have no flags, and do not come from replicas.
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
