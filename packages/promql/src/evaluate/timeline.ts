import { isReset } from "../histogram/arithmetic.ts";
import { type Histogram, ResetHint } from "../histogram/histogram.ts";
import { type HistogramRun, histogramAt, histogramsIn } from "../histogram/run.ts";
import { isStaleMarker } from "../window/stale-marker.ts";
import type { SampleRun } from "../window/window.ts";

/** The entries of `#runIndexes` for samples that are not histograms. */
const float = -1;
const staleMarker = -2;

/** The floats and native histograms of one series in a single order of time, with the counter resets between the histograms. */
export class Timeline implements SampleRun {
  static readonly bytesPerSample = 44;
  readonly timestampsMs: Float64Array;
  /** NaN for a histogram. */
  readonly values: Float64Array;
  readonly skipped: Float64Array | undefined;
  readonly #runs: readonly HistogramRun[];
  readonly #isTotalsOnly: boolean;
  /** For each sample, its run and its index there. */
  readonly #runIndexes: Int32Array;
  readonly #offsets: Int32Array;
  /** Prefix sums: entry i counts the histograms, gauges or resets before sample i. */
  readonly #histograms: Int32Array;
  readonly #gauges: Int32Array;
  readonly #resets: Int32Array;

  /** @param isTotalsOnly - whether the query needs only counts and sums. Buckets then serve only to find resets. */
  constructor(floats: SampleRun, runs: readonly HistogramRun[], isTotalsOnly: boolean) {
    const length = floats.values.length + histogramsIn(runs);
    this.timestampsMs = new Float64Array(length);
    this.values = new Float64Array(length).fill(Number.NaN);
    this.skipped = floats.skipped && new Float64Array(length);
    this.#runs = isTotalsOnly ? runs.map(withoutBuckets) : runs;
    this.#isTotalsOnly = isTotalsOnly;
    this.#runIndexes = new Int32Array(length);
    this.#offsets = new Int32Array(length);
    this.#histograms = new Int32Array(length + 1);
    this.#gauges = new Int32Array(length + 1);
    this.#resets = new Int32Array(length + 1);
    this.#merge(floats, runs);
  }

  isHistogram(index: number): boolean {
    return this.#runIndexes[index]! >= 0;
  }

  isStaleMarker(index: number): boolean {
    return this.#runIndexes[index] === staleMarker;
  }

  isGauge(index: number): boolean {
    return this.gaugesIn(index, index + 1) > 0;
  }

  /** Returns whether the counter was reset between the previous histogram and this one. */
  isReset(index: number): boolean {
    return this.resetsIn(index, index + 1) > 0;
  }

  histogramsIn(start: number, end: number): number {
    return this.#histograms[end]! - this.#histograms[start]!;
  }

  gaugesIn(start: number, end: number): number {
    return this.#gauges[end]! - this.#gauges[start]!;
  }

  resetsIn(start: number, end: number): number {
    return this.#resets[end]! - this.#resets[start]!;
  }

  runOf(index: number): HistogramRun {
    return this.#runs[this.#runIndexes[index]!]!;
  }

  /** Returns the index of a histogram in its run. */
  offsetOf(index: number): number {
    return this.#offsets[index]!;
  }

  histogramAt(index: number): Histogram {
    return histogramAt(
      this.runOf(index),
      this.offsetOf(index),
      hintOf(this.isGauge(index), this.isReset(index), this.#isTotalsOnly),
    );
  }

  at(index: number): Histogram | number {
    return this.isHistogram(index) ? this.histogramAt(index) : this.values[index]!;
  }

  #merge(floats: SampleRun, runs: readonly HistogramRun[]): void {
    let next = 0;
    let nextFloat = 0;
    const addFloat = (): void => {
      this.timestampsMs[next] = floats.timestampsMs[nextFloat]!;
      this.values[next] = floats.values[nextFloat]!;
      if (this.skipped !== undefined) this.skipped[next] = floats.skipped![nextFloat]!;
      this.#runIndexes[next] = isStaleMarker(floats.values, nextFloat++) ? staleMarker : float;
      this.#count(next++, 0, 0, 0);
    };
    for (const [runIndex, run] of runs.entries()) {
      const { timestampsMs, resetHints } = run;
      const resets = resetsOf(run, runs[runIndex - 1]);
      for (let i = 0; i < timestampsMs.length; i++) {
        while (nextFloat < floats.values.length && floats.timestampsMs[nextFloat]! < timestampsMs[i]!)
          addFloat();
        this.timestampsMs[next] = timestampsMs[i]!;
        this.#runIndexes[next] = runIndex;
        this.#offsets[next] = i;
        this.#count(next++, 1, resetHints[i] === ResetHint.gauge ? 1 : 0, resets[i]!);
      }
    }
    while (nextFloat < floats.values.length) addFloat();
  }

  #count(index: number, histograms: number, gauges: number, resets: number): void {
    this.#histograms[index + 1] = this.#histograms[index]! + histograms;
    this.#gauges[index + 1] = this.#gauges[index]! + gauges;
    this.#resets[index + 1] = this.#resets[index]! + resets;
  }
}

/**
 * Returns the hint that Prometheus's storage would give, on which the warning about conflicting resets depends. It reports a reset only
 * to queries of totals, and otherwise as unknown.
 */
function hintOf(isGauge: boolean, wasReset: boolean, isTotalsOnly: boolean): ResetHint {
  if (isGauge) return ResetHint.gauge;
  if (!wasReset) return ResetHint.noReset;
  return isTotalsOnly ? ResetHint.reset : ResetHint.unknown;
}

/** Gives raw samples the reset hints that they would have in a {@link Timeline}. */
export function withDerivedHints(runs: readonly HistogramRun[]): HistogramRun[] {
  return runs.map((run, index) => {
    const resets = resetsOf(run, runs[index - 1]);
    return {
      ...run,
      resetHints: run.resetHints.map((hint, i) => hintOf(hint === ResetHint.gauge, resets[i] === 1, false)),
    };
  });
}

/** Returns 1 for each histogram of a run whose hint or counts show a counter reset. */
function resetsOf(run: HistogramRun, previous: HistogramRun | undefined): Uint8Array {
  const resets = new Uint8Array(run.counts.length);
  for (let i = 0; i < resets.length; i++) if (run.resetHints[i] === ResetHint.reset) resets[i] = 1;
  if (
    previous !== undefined &&
    isReset(histogramAt(previous, previous.counts.length - 1), histogramAt(run, 0))
  )
    resets[0] = 1;
  for (const column of [run.counts, run.zeroCounts, ...run.buckets]) markFalls(column, resets);
  return resets;
}

function markFalls(column: Float64Array, falls: Uint8Array): void {
  let previous = column[0]!;
  for (let i = 1, length = column.length | 0; i < length; i++) {
    const count = column[i]!;
    if (count < previous) falls[i] = 1;
    previous = count;
  }
}

function withoutBuckets(run: HistogramRun): HistogramRun {
  const layout = {
    schema: run.layout.schema,
    zeroThreshold: 0,
    customBounds: [],
    positiveIndexes: [],
    negativeIndexes: [],
  };
  return { ...run, layout, buckets: [] };
}
