import { type Reduction, samplesIn, usefulReduction } from "@mon/store";
import type { Budget } from "../budget.ts";
import type { SelectRequest, SeriesSamples, SeriesSource } from "../source.ts";
import type { LabelMatcher } from "../syntax/expression.ts";
import { Cursor, isStaleMarker, Window, withoutStaleMarkers } from "../windows.ts";
import { Extrapolator } from "./extrapolator.ts";
import { endOf, type Grid, instantAt } from "./grid.ts";
import { emptySeries, put, type SteppedSeries } from "./series.ts";
import type { RangeFunction } from "./window-functions.ts";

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
  samples: SeriesSamples,
  instants: Grid,
  { backMs, budget, isTimestamp, passes }: Taking & { readonly backMs: number; readonly budget: Budget },
): SteppedSeries | undefined {
  let result: SteppedSeries | undefined;
  const { timestampsMs, values } = samples;
  const cursor = new Cursor(timestampsMs);
  for (let i = 0; i < instants.count; i++) {
    const instantMs = instantAt(instants, i);
    const last = cursor.firstAfter(instantMs) - 1;
    if (last < 0 || timestampsMs[last]! <= instantMs - backMs || isStaleMarker(values, last)) continue;
    if (passes?.(values[last]!, i) === false) continue;
    result ??= emptySeries(samples.labels, instants.count, budget);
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

/** Applies a function to the samples of each series before each instant. */
export async function* applyToWindows(
  { apply, extrapolation }: RangeFunction,
  batches: AsyncIterable<readonly SeriesSamples[]>,
  windows: Windows,
  budget: Budget,
): AsyncGenerator<SteppedSeries[]> {
  const { grid, ends, rangeMs } = windows;
  let extrapolator: Extrapolator | undefined;
  for await (const batch of batches) {
    const results: SteppedSeries[] = [];
    for (const samples of batch) {
      const result = emptySeries(samples.labels, grid.count, budget);
      results.push(result);
      // It allocates for each instant, so it is created after the budget has allowed that many.
      extrapolator ??= extrapolation && new Extrapolator(extrapolation, ends, rangeMs);
      if (budget.isSpent(samples.values.length)) await budget.breathe();
      if (extrapolator?.tryFill(result, samples)) continue;
      const window = new Window(withoutStaleMarkers(samples), rangeMs);
      const pass = { apply, window, result, windows, budget };
      for (let next = applyFrom(0, pass); next < grid.count; next = applyFrom(next, pass))
        await budget.breathe();
    }
    yield results;
  }
}

/** The state of a function that is being applied to one series. */
interface WindowPass {
  readonly apply: RangeFunction["apply"];
  readonly window: Window;
  readonly result: SteppedSeries;
  readonly windows: Windows;
  readonly budget: Budget;
}

/** Evaluates instants from an index on, until the event loop is due a turn. @returns the index at which to continue */
function applyFrom(first: number, { apply, window, result, windows, budget }: WindowPass): number {
  const { grid, ends, parameters } = windows;
  // One for all instants: most functions take no longer than making another would.
  const call = { instantMs: Number.NaN, parameters: parameters.map(() => 0) };
  for (let i = first; i < grid.count; i++) {
    if (!window.moveTo(instantAt(ends, i))) continue;
    call.instantMs = instantAt(grid, i);
    for (let j = 0; j < parameters.length; j++) call.parameters[j] = parameters[j]![i]!;
    const value = apply(window, call);
    if (value !== undefined) put(result, i, value);
    if (budget.isSpent(window.end - window.start)) return i + 1;
  }
  return grid.count;
}
