import { type Reduction, samplesIn, usefulReduction } from "@mon/store/internal";
import type { Budget } from "../budget.ts";
import { type HistogramRun, histogramsIn, numbersIn } from "../histogram/run.ts";
import type { SelectRequest, SeriesSamples, SeriesSource } from "../source.ts";
import type { LabelMatcher } from "../syntax/expression.ts";
import { firstAfter } from "../window/cursor.ts";
import { isStaleMarker, withoutStaleMarkers } from "../window/stale-marker.ts";
import { type SampleRun, Window } from "../window/window.ts";
import { Extrapolator } from "./extrapolator.ts";
import { endOf, type Grid, instantAt, stepsBefore } from "./grid.ts";
import type { HistogramNotes } from "./histogram-notes.ts";
import type { HistogramWindowFunction } from "./histogram-windows.ts";
import { emptySeries, put, putValue, type SteppedSeries, type Value } from "./series.ts";
import { Timeline } from "./timeline.ts";
import type { RangeFunction } from "./window-functions.ts";

/** Returns the request for a selector that looks back `backMs` from each step. */
export function requestFor(matchers: readonly LabelMatcher[], instants: Grid, backMs: number): SelectRequest {
  return {
    matchers,
    afterMs: instants.startMs - backMs,
    untilMs: endOf(instants),
    lastOnly: false,
  };
}

/** Returns the reduction that lets a source omit samples which these windows do not need, or undefined if it would not help. */
export function reductionFor(keep: Reduction["keep"], ends: Grid, rangeMs: number): Reduction | undefined {
  return usefulReduction({ keep, endMs: ends.startMs, stepMs: ends.count > 1 ? ends.stepMs : 0, rangeMs });
}

/** The fixed cost of reading one series, in sample visits. */
export const workPerSeries = 1_024;

/** @returns a source whose batches are valid only until the next one is requested */
export function lenderOf(source: SeriesSource): SeriesSource {
  return source.lend === undefined ? source : { select: source.lend.bind(source) };
}

/** Reads series within a query's budget. */
export async function* readSeries(
  source: SeriesSource,
  request: SelectRequest,
  budget: Budget,
): AsyncGenerator<readonly SeriesSamples[]> {
  const { signal, memory } = budget;
  let series = 0;
  for await (const batch of source.select({
    ...request,
    ...(signal && { signal }),
    ...(memory && { memory }),
  })) {
    series += batch.length;
    budget.checkSeries(series);
    for (const one of batch) {
      budget.takeSamples(samplesIn(one));
      if (one.histograms !== undefined) budget.takeSamples(Math.ceil(numbersIn(one.histograms) / 2));
    }
    yield batch;
    if (budget.shouldYield(workPerSeries * batch.length)) await budget.yield();
  }
}

/** Options for evaluating an instant vector selector. */
export interface SelectorOptions {
  /** Returns each sample's timestamp in seconds instead of its value. */
  readonly isTimestamp?: boolean;
  /** Keeps only values that pass this filter. A threshold drops nearly all series, which are then never allocated. */
  readonly passes?: (value: number, index: number) => boolean;
  /** Replaces `passes` for a series with histograms. */
  readonly passesMixed?: (value: Value, index: number) => boolean;
}

/**
 * Returns the latest value of a series at each step, unless it is older than `backMs` or is a stale marker.
 *
 * @returns undefined when the series has no value at any step
 */
export function lastValues(
  samples: SeriesSamples,
  instants: Grid,
  {
    backMs,
    budget,
    isTimestamp,
    passes,
  }: SelectorOptions & { readonly backMs: number; readonly budget: Budget },
): SteppedSeries | undefined {
  let result: SteppedSeries | undefined;
  const { timestampsMs, values } = samples;
  const { startMs, stepMs, count } = instants;
  for (let i = stepsBefore(instants, timestampsMs[0]), last = -1, stride = 0; i < count; i++) {
    const instantMs = startMs + i * stepMs;
    stride = firstAfter(timestampsMs, instantMs, last + 1, stride) - 1 - last;
    last += stride;
    if (last < 0 || timestampsMs[last]! <= instantMs - backMs || isStaleMarker(values, last)) continue;
    if (passes?.(values[last]!, i) === false) continue;
    result ??= emptySeries(samples.labels, count, budget, i);
    put(result, i, isTimestamp ? timestampsMs[last]! / 1_000 : values[last]!);
  }
  return result;
}

/** Like {@link lastValues}, for a series that has histograms. */
export async function lastMixedValues(
  samples: SeriesSamples,
  instants: Grid,
  options: SelectorOptions & {
    readonly backMs: number;
    readonly budget: Budget;
    readonly isTotalsOnly: boolean;
  },
): Promise<SteppedSeries> {
  const { backMs, budget, isTimestamp, passesMixed, isTotalsOnly } = options;
  const timeline = heldTimeline(samples, samples.histograms!, isTotalsOnly, budget);
  const window = new Window(timeline, backMs);
  const result = emptySeries(
    samples.labels,
    instants.count,
    budget,
    stepsBefore(instants, timeline.timestampsMs[0]),
  );
  for (let i = result.firstStep; i < instants.count; i++) {
    if (!window.moveTo(instantAt(instants, i)) || timeline.isStaleMarker(window.end - 1)) continue;
    const value = isTimestamp ? timeline.timestampsMs[window.end - 1]! / 1_000 : timeline.at(window.end - 1);
    if (passesMixed?.(value, i) !== false) putValue(result, i, value, budget);
    if (budget.shouldYield(workPerHistogram)) await budget.yield();
  }
  budget.release(Timeline.bytesPerSample * timeline.values.length);
  return result;
}

/** The typical cost of copying or adding one histogram, in sample visits. */
const workPerHistogram = 32;

function heldTimeline(
  floats: SampleRun,
  runs: readonly HistogramRun[],
  isTotalsOnly: boolean,
  budget: Budget,
): Timeline {
  budget.hold(Timeline.bytesPerSample * (floats.values.length + histogramsIn(runs)));
  return new Timeline(floats, runs, isTotalsOnly);
}

/** The windows over which a range function is evaluated. */
export interface Windows {
  /** The evaluation timestamps. */
  readonly grid: Grid;
  /** The ends of the windows. */
  readonly ends: Grid;
  readonly rangeMs: number;
  /** The values of the function's scalar parameters at each step. */
  readonly parameters: readonly Float64Array[];
  /** The function for windows with histograms, or undefined if it ignores them. */
  readonly ofHistograms: HistogramWindowFunction | undefined;
  /** Whether the query needs only the counts and sums of histograms. */
  readonly isTotalsOnly: boolean;
  readonly notes: HistogramNotes;
}

/** Applies a range function to each window of each series. */
export async function* applyToWindows(
  rangeFunction: RangeFunction,
  batches: AsyncIterable<readonly SeriesSamples[]>,
  windows: Windows,
  budget: Budget,
): AsyncGenerator<SteppedSeries[]> {
  const { apply, extrapolation, workPerSample = 1 } = rangeFunction;
  const { grid, ends, rangeMs } = windows;
  let extrapolator: Extrapolator | undefined;
  for await (const batch of batches) {
    const results: SteppedSeries[] = [];
    for (const samples of batch) {
      if (samples.histograms !== undefined) {
        // Such a result is large, so it is consumed before the next one is computed.
        yield [await applyToMixed(rangeFunction, samples, windows, budget)];
        continue;
      }
      const result = emptySeries(
        samples.labels,
        grid.count,
        budget,
        stepsBefore(ends, samples.timestampsMs[0]),
      );
      results.push(result);
      if (extrapolation !== undefined && extrapolator === undefined) {
        budget.hold(Extrapolator.bytesPerStep * ends.count);
        extrapolator = new Extrapolator(extrapolation, ends, rangeMs);
      }
      if (budget.shouldYield(samples.values.length)) await budget.yield();
      if (extrapolator?.tryFill(result, samples)) continue;
      const live = withoutStaleMarkers(samples);
      if (live !== samples && extrapolator?.tryFill(result, live)) continue;
      const window = new Window(live, rangeMs);
      const pass = { apply, workPerSample, window, result, windows, budget };
      for (let next = applyFrom(result.firstStep, pass); next < grid.count; next = applyFrom(next, pass))
        await budget.yield();
    }
    yield results;
  }
}

/** Applies a range function to each window of a series that has histograms. */
async function applyToMixed(
  { apply, extrapolation }: RangeFunction,
  samples: SeriesSamples,
  windows: Windows,
  budget: Budget,
): Promise<SteppedSeries> {
  const { grid, ends, rangeMs, parameters, ofHistograms, isTotalsOnly } = windows;
  const live = withoutStaleMarkers(samples);
  const timeline = heldTimeline(live, samples.histograms!, isTotalsOnly, budget);
  const [window, floats] = [new Window(timeline, rangeMs), new Window(live, rangeMs)];
  const notes = windows.notes.of(samples.labels);
  const result = emptySeries(samples.labels, grid.count, budget, stepsBefore(ends, timeline.timestampsMs[0]));
  const valueOfStep = (i: number): Value | undefined => {
    if (!window.moveTo(instantAt(ends, i))) return undefined;
    const hasHistograms = timeline.histogramsIn(window.start, window.end) > 0;
    if (hasHistograms && ofHistograms !== undefined) return ofHistograms(window, timeline, notes);
    if (!floats.moveTo(window.toMs)) return undefined;
    if (hasHistograms) notes.ignoredInRange();
    return apply(floats, {
      instantMs: instantAt(grid, i),
      parameters: parameters.map((values) => values[i]!),
    });
  };
  const workPerSample = extrapolation === undefined ? workPerHistogram : 1;
  for (let i = result.firstStep; i < grid.count; i++) {
    putValue(result, i, valueOfStep(i), budget);
    if (budget.shouldYield(workPerSample * (window.end - window.start))) await budget.yield();
  }
  budget.release(Timeline.bytesPerSample * timeline.values.length);
  return result;
}

/** The state of a function that is being applied to one series. */
interface WindowPass {
  readonly apply: RangeFunction["apply"];
  readonly workPerSample: number;
  readonly window: Window;
  readonly result: SteppedSeries;
  readonly windows: Windows;
  readonly budget: Budget;
}

/** Evaluates steps from index `first` until it is time to yield to the event loop. Returns the index at which to continue. */
function applyFrom(
  first: number,
  { apply, workPerSample, window, result, windows, budget }: WindowPass,
): number {
  const { grid, ends, parameters } = windows;
  // All steps reuse this object, because allocating one would cost as much as most functions do.
  const call = { instantMs: Number.NaN, parameters: parameters.map(() => 0) };
  for (let i = first; i < grid.count; i++) {
    if (!window.moveTo(instantAt(ends, i))) continue;
    call.instantMs = instantAt(grid, i);
    for (let j = 0; j < parameters.length; j++) call.parameters[j] = parameters[j]![i]!;
    const value = apply(window, call);
    if (value !== undefined) put(result, i, value);
    if (budget.shouldYield(workPerSample * (window.end - window.start))) return i + 1;
  }
  return grid.count;
}
