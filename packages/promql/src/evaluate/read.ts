import { isStaleMarker, withoutStaleMarkers } from "@mon/query";
import { type Reduction, samplesIn, usefulReduction } from "@mon/store";
import type { Budget } from "../budget.ts";
import type { SelectRequest, SeriesSamples, SeriesSource } from "../source.ts";
import type { LabelMatcher } from "../syntax/expression.ts";
import { Cursor } from "./cursor.ts";
import { endOf, type Grid, instantAt } from "./grid.ts";
import { emptySeries, put, type SteppedSeries } from "./series.ts";
import type { WindowFunction } from "./window-functions.ts";

/** What a selector reads to look so far back from each instant. */
export function requestFor(matchers: readonly LabelMatcher[], instants: Grid, backMs: number): SelectRequest {
  return {
    matchers,
    afterMs: instants.startMs - backMs,
    untilMs: endOf(instants),
    lastOnly: false,
  };
}

/** What a source may leave out for windows that end at some instants. */
export function reductionFor(keep: Reduction["keep"], ends: Grid, rangeMs: number): Reduction | undefined {
  return usefulReduction({ keep, endMs: ends.startMs, stepMs: ends.count > 1 ? ends.stepMs : 0, rangeMs });
}

/** What a series costs however few samples it has, in looks at a sample. */
const workPerSeries = 1_024;

/** Reads series within a query's budget. */
export async function* readSeries(
  source: SeriesSource,
  request: SelectRequest,
  budget: Budget,
): AsyncGenerator<readonly SeriesSamples[]> {
  const { signal } = budget;
  let series = 0;
  for await (const batch of source.select({ ...request, ...(signal !== undefined && { signal }) })) {
    series += batch.length;
    budget.checkSeries(series);
    for (const one of batch) budget.takeSamples(samplesIn(one));
    yield batch;
    if (budget.isSpent(workPerSeries * batch.length)) await budget.breathe();
  }
}

/** What an instant selector takes of samples. */
export interface Taking {
  /** Their times in seconds, in place of their values. */
  readonly isTimestamp?: boolean;
  /** Only values that pass: a threshold leaves out nearly all series, which then take no memory. */
  readonly passes?: (value: number, index: number) => boolean;
}

/**
 * The last value of a series at each instant, unless it is older than `backMs` or the series had ended.
 *
 * @returns undefined when it has none at any
 */
export function lastValues(
  { labels, timestampsMs, values }: SeriesSamples,
  instants: Grid,
  { backMs, budget, isTimestamp, passes }: Taking & { readonly backMs: number; readonly budget: Budget },
): SteppedSeries | undefined {
  let result: SteppedSeries | undefined;
  const cursor = new Cursor(timestampsMs);
  for (let i = 0; i < instants.count; i++) {
    const instantMs = instantAt(instants, i);
    const last = cursor.firstAfter(instantMs) - 1;
    if (last < 0 || timestampsMs[last]! <= instantMs - backMs || isStaleMarker(values, last)) continue;
    if (passes?.(values[last]!, i) === false) continue;
    result ??= emptySeries(labels, instants.count, budget);
    put(result, i, isTimestamp ? timestampsMs[last]! / 1_000 : values[last]!);
  }
  return result;
}

/** What a range selector looks at, and for which instants. */
export interface Windows {
  /** The instants that are evaluated. */
  readonly grid: Grid;
  /** The ends of the windows. */
  readonly ends: Grid;
  readonly rangeMs: number;
  /** Values of the function's other parameters at each instant. */
  readonly parameters: readonly Float64Array[];
}

/** Applies a function to the samples of a series before each instant. */
export async function applyToWindows(
  apply: WindowFunction,
  samples: SeriesSamples,
  { grid, ends, rangeMs, parameters }: Windows,
  budget: Budget,
): Promise<SteppedSeries> {
  const run = withoutStaleMarkers(samples);
  const { timestampsMs, values } = run;
  const result = emptySeries(samples.labels, grid.count, budget);
  // One for all instants: most functions take no longer than making another would.
  const window = {
    timestampsMs,
    values,
    start: 0,
    end: 0,
    count: 0,
    fromMs: Number.NaN,
    toMs: Number.NaN,
    instantMs: Number.NaN,
    parameters: parameters.map(() => 0),
  };
  const starts = new Cursor(timestampsMs);
  const stops = new Cursor(timestampsMs);
  for (let i = 0; i < grid.count; i++) {
    window.toMs = instantAt(ends, i);
    window.fromMs = window.toMs - rangeMs;
    window.start = starts.firstAfter(window.fromMs);
    window.end = stops.firstAfter(window.toMs);
    if (window.start >= window.end) continue;
    window.count = samplesIn(run, window.start, window.end);
    window.instantMs = instantAt(grid, i);
    for (let j = 0; j < parameters.length; j++) window.parameters[j] = parameters[j]![i]!;
    const value = apply(window);
    if (value !== undefined) put(result, i, value);
    if (budget.isSpent(window.end - window.start)) await budget.breathe();
  }
  return result;
}
