import type { QueryRange, SelectRequest, SeriesSamples } from "@mon/promql";
import type { DividedSource } from "@mon/promql/internal";
import { selectionsOf, valueCountOf } from "@mon/promql/internal";
import type { TaskContext } from "../queries/task.ts";

/** How the series of a query are sampled. */
export interface Sampling {
  /** The selectors that have samples, as they are written in the query. */
  readonly selectors: string[];
  /** The number of series, where a native histogram counts once for each bucket. Infinite if there were too many to examine. */
  width: number;
  hasHistograms: boolean;
  /** The shortest regular sample interval; infinite if it is unknown. */
  intervalMsMin: number;
  /** The longest regular sample interval; 0 if it is unknown. */
  intervalMsMax: number;
  /** The longest regular interval that every series has at some time; infinite if it is unknown. */
  sharedIntervalMs: number;
  /** The longest regular interval for each value of the label `instance`; 0 if it is unknown. */
  readonly intervalMsByInstance: Map<string, number>;
  lastSampleMs: number;
  /** The reads that found nothing, by the JSON of their matchers. */
  readonly emptyReads: Map<string, SelectRequest>;
}

/** How far before the range samples are read. The second distance is used only if the first one shows no interval. */
const reachMs = { near: 1_800_000, far: 86_400_000 } as const;
/** The store may reduce a series to the ends and the sample counts of this many cells. */
const cellCount = 32;
const readMax = { series: 5_000, values: 3_000_000 } as const;
/** An interval is regular if it occurs this often in a row. Outages and retries are thereby ignored. */
const repeats = 3;

/** Measures the sample intervals of the series that a query selects. @throws {PromqlError} PROMQL_INVALID */
export async function samplingOf(query: string, range: QueryRange, context: TaskContext): Promise<Sampling> {
  const selections = selectionsOf(query, range);
  const near = await measure(selections, reachMs.near, context);
  return near.intervalMsMax > 0 ? near : await measure(selections, reachMs.far, context);
}

/** Returns a source that does not repeat reads that found nothing. Most selectors of a host's charts are for other programs. */
export function withoutEmptyReads(source: DividedSource, { emptyReads }: Sampling): DividedSource {
  const isEmpty = ({ matchers, afterMs, untilMs }: SelectRequest): boolean => {
    const known = emptyReads.get(JSON.stringify(matchers));
    return known !== undefined && known.afterMs <= afterMs && untilMs <= known.untilMs;
  };
  return {
    divide: async (part, reads) => (reads.every(isEmpty) ? undefined : await source.divide?.(part, reads)),
    async *select(request) {
      if (!isEmpty(request)) yield* source.select(request);
    },
    async *lend(request) {
      if (!isEmpty(request)) yield* source.lend?.(request) ?? source.select(request);
    },
  };
}

async function measure(
  selections: ReadonlyMap<string, SelectRequest>,
  earlierMs: number,
  { source, options: { signal, memory, breathe } }: TaskContext,
): Promise<Sampling> {
  const sampling: Sampling = {
    selectors: [],
    width: 0,
    hasHistograms: false,
    intervalMsMin: Number.POSITIVE_INFINITY,
    intervalMsMax: 0,
    sharedIntervalMs: Number.POSITIVE_INFINITY,
    intervalMsByInstance: new Map(),
    lastSampleMs: 0,
    emptyReads: new Map(),
  };
  const read = { series: 0, values: 0 };
  for (const [selector, { matchers, afterMs: startMs, untilMs }] of selections) {
    const afterMs = startMs - earlierMs;
    const stepMs = Math.ceil((untilMs - afterMs) / cellCount);
    const reduction = { keep: "ends", endMs: untilMs, stepMs, rangeMs: stepMs } as const;
    const request = { matchers, afterMs, untilMs, lastOnly: false, reduction, signal, memory };
    const seriesBefore = read.series;
    for await (const batch of source.lend?.(request) ?? source.select(request)) {
      for (const series of batch) {
        addSeries(sampling, series, startMs);
        read.series++;
        read.values += valueCountOf(series);
      }
      await breathe();
      signal.throwIfAborted();
      // Each selector is read up to its first series, because it would otherwise count as empty.
      if (read.series === seriesBefore) continue;
      if (read.series <= readMax.series && read.values <= readMax.values) continue;
      sampling.width = Number.POSITIVE_INFINITY;
      break;
    }
    if (read.series > seriesBefore) sampling.selectors.push(selector);
    else sampling.emptyReads.set(JSON.stringify(matchers), request);
  }
  return sampling;
}

function addSeries(sampling: Sampling, series: SeriesSamples, startMs: number): void {
  const { histograms, skipped } = series;
  const timesMs = histograms?.flatMap((run) => [...run.timestampsMs]) ?? series.timestampsMs;
  if (timesMs.length === 0) return;
  sampling.width += Math.ceil(valueCountOf(series) / timesMs.length);
  sampling.hasHistograms ||= histograms !== undefined;
  sampling.lastSampleMs = Math.max(sampling.lastSampleMs, timesMs.at(-1)!);
  // A series with fewer intervals than `repeats` is judged by all that it has.
  const count = Math.min(repeats, timesMs.length - 1);
  let ownMs = 0;
  for (let end = Math.max(1, count); end < timesMs.length; end++) {
    if (timesMs[end]! < startMs && end < timesMs.length - 1) continue;
    let [shortest, longest] = [Number.POSITIVE_INFINITY, 0];
    for (let i = end; i > end - count; i--) {
      const gapMs = (timesMs[i]! - timesMs[i - 1]!) / (1 + (skipped?.[i] ?? 0));
      shortest = Math.min(shortest, gapMs);
      longest = Math.max(longest, gapMs);
    }
    if (shortest > reachMs.far / repeats) continue;
    ownMs = Math.max(ownMs, wholeSeconds(shortest));
    sampling.intervalMsMin = Math.min(sampling.intervalMsMin, wholeSeconds(longest));
  }
  const instance = series.labels.get("instance");
  sampling.intervalMsByInstance.set(
    instance,
    Math.max(ownMs, sampling.intervalMsByInstance.get(instance) ?? 0),
  );
  if (ownMs === 0) return;
  sampling.intervalMsMax = Math.max(sampling.intervalMsMax, ownMs);
  sampling.sharedIntervalMs = Math.min(sampling.sharedIntervalMs, ownMs);
}

/** Removes the jitter from an interval. */
function wholeSeconds(ms: number): number {
  return 1_000 * Math.max(1, Math.round(ms / 1_000));
}
