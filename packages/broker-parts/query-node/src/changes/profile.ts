import type { SeriesSamples } from "@mon/promql";

/** A window, and the baseline that ends where it starts. All times are milliseconds since the Unix epoch. */
export interface Periods {
  readonly baselineStartMs: number;
  readonly startMs: number;
  /** The end of the window, inclusive. */
  readonly endMs: number;
}

/** The maximum number of cells in a profile. */
export const cellsMax = 2_048;
/** A profile has up to this many cells, unless they would be so long that an incident disappeared in their means. */
export const cellsUsual = 60;
const cellMsMax = 300_000;

/**
 * One series, reduced to equal cells of time: the mean of a gauge, or the rate of a counter. A cell boundary lies at the start of
 * the window. Everything after this reduction costs the same for any number of samples. One instance is reused for all series.
 */
export class Profile {
  readonly periods: Periods;
  readonly stepMs: number;
  /** The start of the first cell, at or before that of the baseline. */
  readonly originMs: number;
  readonly cellCount: number;
  /** The index of the window's first cell. */
  readonly windowCell: number;

  isRate = false;
  /** The number of cells that have samples. The following arrays have one entry for each, in order of time. */
  length = 0;
  /** The number of those cells that are in the baseline. */
  baselineLength = 0;
  readonly cells: Int32Array = new Int32Array(cellsMax);
  /** NaN where a counter has samples but no rate: at its first sample, and at a reset. */
  readonly values: Float64Array = new Float64Array(cellsMax);
  /** The timestamp of each cell's first sample. */
  readonly firstsMs: Float64Array = new Float64Array(cellsMax);
  /** The timestamp of each cell's last sample. */
  readonly lastsMs: Float64Array = new Float64Array(cellsMax);

  constructor(periods: Periods) {
    const { baselineStartMs, startMs, endMs } = periods;
    this.periods = periods;
    // The first and the last cell may be partial.
    const stepFor = (cells: number): number => Math.ceil((endMs - baselineStartMs + 1) / (cells - 2));
    this.stepMs = Math.max(stepFor(cellsMax), Math.min(stepFor(cellsUsual), cellMsMax));
    this.windowCell = Math.ceil((startMs - baselineStartMs) / this.stepMs);
    this.originMs = startMs - this.windowCell * this.stepMs;
    this.cellCount = this.windowCell + Math.ceil((endMs - startMs + 1) / this.stepMs);
  }

  /** Loads a series. Values that are not finite, such as stale markers, are ignored. O(samples), without allocation. */
  load({ timestampsMs, values }: Pick<SeriesSamples, "timestampsMs" | "values">, isRate: boolean): void {
    const { baselineStartMs, endMs } = this.periods;
    this.isRate = isRate;
    this.length = 0;
    this.baselineLength = 0;
    let previous = -1;
    let isAfterReset = false;
    for (let first = 0; first < values.length && timestampsMs[first]! <= endMs; ) {
      if (timestampsMs[first]! < baselineStartMs || !Number.isFinite(values[first])) {
        first++;
        continue;
      }
      const cell = Math.floor((timestampsMs[first]! - this.originMs) / this.stepMs);
      const limitMs = Math.min(this.originMs + (cell + 1) * this.stepMs, endMs + 1);
      let sum = 0;
      let weight = 0;
      let index = first;
      for (; index < values.length && timestampsMs[index]! < limitMs; index++) {
        const value = values[index]!;
        if (!Number.isFinite(value)) continue;
        if (!isRate) {
          sum += value;
          weight++;
        } else if (previous >= 0) {
          // The interval of a reset is left out. Counting it from zero, as `rate` does, would show each restart as a dip.
          // The next interval is left out too if the counter is still zero, because that may be a second restart.
          const increase = value - values[previous]!;
          if (increase >= 0 && !(isAfterReset && value === 0)) {
            sum += increase;
            weight += timestampsMs[index]! - timestampsMs[previous]!;
          }
          isAfterReset = increase < 0;
        }
        previous = index;
      }
      const value = (isRate ? 1_000 * sum : sum) / weight;
      this.cells[this.length] = cell;
      this.values[this.length] = Number.isFinite(value) ? value : Number.NaN;
      this.firstsMs[this.length] = timestampsMs[first]!;
      this.lastsMs[this.length++] = timestampsMs[previous]!;
      if (cell < this.windowCell) this.baselineLength++;
      first = index;
    }
  }
}
