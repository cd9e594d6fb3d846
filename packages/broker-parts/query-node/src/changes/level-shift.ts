/**
 * Finds the part of a window in which a series left its usual level.
 *
 * A comparison of the two periods' means or distributions does not work on monitoring data. It reports every series with a daily
 * cycle or a trend, and it misses an incident that fills only a part of the window or began shortly before it. Instead:
 *
 * 1. The expected value starts at the baseline's median and follows the series, but no faster than a daily cycle or the baseline's
 *    own trend would move. The residual is the difference between the series and the expected value.
 * 2. The noise is the spread of the baseline's residuals. It is estimated with medians, so outliers do not inflate it.
 * 3. A CUSUM (Page 1954) finds the run of points with the largest sum of residuals, once upwards and once downwards.
 * 4. The run must exceed both the noise and the baseline's own excursions. The shorter the run, the larger the required margin.
 *
 * The score is the product of the confidence, the relative size of the shift, and its duration.
 */
import { cellsMax, cellsUsual, type Profile } from "./profile.ts";
import { quantile, valueAtRank } from "./quantile.ts";

/** A run of points that differ from the baseline. */
export interface LevelShift {
  readonly kind: "rose" | "fell";
  /** Above 0 and below 1. */
  readonly score: number;
  readonly before: number;
  readonly during: number;
  readonly sinceMs: number;
}

/** With fewer points in the baseline, the noise cannot be estimated. */
export const baselinePointsMin = 5;

/** The share of its level by which a series may drift in an hour. A daily sine wave whose peak is 7 times its trough stays within it. */
const driftPerHour = 0.3;
/** The least noise that is assumed, as a share of the level. It makes changes below about 12 % insignificant. */
const noiseShareMin = 0.025;
/** The standard deviation of a normal distribution, in median absolute deviations. */
const deviationsPerMad = 1.4826;
/** In units of noise. Each residual is clamped to ±`cap` and reduced by `slack` before it is added to the sum. */
const cusum = { slack: 2, cap: 6 } as const;
/** A run of n points must exceed `long + single / n` units of noise. */
const threshold = { long: 2.5, single: 8 } as const;
/** A run is reported only if it is more than this many times as high as the excursions in the baseline. */
const precedentFactor = 1.5;

/** The number of points before a run that give its starting level in a long window. */
const precedingPoints = 12;

/** Holds the buffers of the search, so that a series without a change allocates nothing. */
export class LevelShiftFinder {
  readonly #profile: Profile;
  /** The indexes of the profile's entries that are not NaN. `#values` holds their values. */
  readonly #entries = new Int32Array(cellsMax);
  readonly #values = new Float64Array(cellsMax);
  readonly #residuals = new Float64Array(cellsMax);
  readonly #scratch = new Float64Array(cellsMax);
  #length = 0;
  #baselineLength = 0;

  constructor(profile: Profile) {
    this.#profile = profile;
  }

  /** Examines the series that is loaded in the profile. O(cells). */
  find(): LevelShift | "unchanged" | "sparse" {
    this.#gather();
    if (this.#baselineLength < baselinePointsMin || this.#length === this.#baselineLength) return "sparse";
    const level = this.#median(0, this.#baselineLength);
    // Most series return at one of the next two checks, which use cheap lower bounds of the noise.
    const farthest = this.#farthestFrom(level);
    let noise = this.#noiseFloor(level);
    if (farthest <= threshold.long * noise) return "unchanged";
    noise = Math.max(noise, this.#noiseOfSteps());
    if (farthest <= threshold.long * noise) return "unchanged";

    this.#follow(level);
    // A gauge that was always zero has no noise, so the size of its change sets the scale.
    noise = Math.max(noise, this.#noiseOfResiduals()) || noiseShareMin * farthest;
    const rise = this.#shift(1, level, noise);
    const fall = this.#shift(-1, level, noise);
    return ((rise?.score ?? 0) >= (fall?.score ?? 0) ? rise : fall) ?? "unchanged";
  }

  /** The baseline's median of the most recently examined series. */
  get level(): number | undefined {
    return this.#baselineLength === 0 ? undefined : this.#median(0, this.#baselineLength);
  }

  /** The window's median of the most recently examined series. */
  get windowLevel(): number | undefined {
    return this.#length === this.#baselineLength
      ? undefined
      : this.#median(this.#baselineLength, this.#length);
  }

  #gather(): void {
    const { values, length, baselineLength } = this.#profile;
    let count = 0;
    this.#baselineLength = 0;
    for (let entry = 0; entry < length; entry++) {
      if (Number.isNaN(values[entry])) continue;
      this.#entries[count] = entry;
      this.#values[count++] = values[entry]!;
      if (entry < baselineLength) this.#baselineLength = count;
    }
    this.#length = count;
  }

  #median(start: number, end: number): number {
    for (let i = start; i < end; i++) this.#scratch[i - start] = this.#values[i]!;
    return quantile(this.#scratch, end - start, 0.5);
  }

  #farthestFrom(level: number): number {
    let farthest = 0;
    for (let i = this.#baselineLength; i < this.#length; i++)
      farthest = Math.max(farthest, Math.abs(this.#values[i]! - level));
    return farthest;
  }

  #timeMs(point: number): number {
    return this.#profile.lastsMs[this.#entries[point]!]!;
  }

  /** Returns the minimum noise. For a counter it is that of a Poisson process, so a few more rare events are not a change. */
  #noiseFloor(level: number): number {
    const floor = noiseShareMin * Math.abs(level);
    if (!this.#profile.isRate) return floor;
    const last = this.#baselineLength - 1;
    const pointSeconds = (this.#timeMs(last) - this.#timeMs(0)) / last / 1_000;
    return Math.max(floor, Math.sqrt(Math.max(level * pointSeconds, 1)) / pointSeconds);
  }

  /** Estimates the noise from the differences of neighbours, which a shift within the baseline does not affect. */
  #noiseOfSteps(): number {
    const count = this.#baselineLength - 1;
    for (let i = 0; i < count; i++) this.#scratch[i] = Math.abs(this.#values[i + 1]! - this.#values[i]!);
    return (deviationsPerMad / Math.SQRT2) * valueAtRank(this.#scratch, count, count >> 1);
  }

  /** Estimates the noise from the residuals, which also show fluctuations that last for several points. */
  #noiseOfResiduals(): number {
    const count = this.#baselineLength;
    for (let i = 0; i < count; i++) this.#scratch[i] = Math.abs(this.#residuals[i]!);
    return deviationsPerMad * valueAtRank(this.#scratch, count, count >> 1);
  }

  /** Returns the baseline's absolute slope per millisecond if it rises or falls throughout, and otherwise 0. */
  #trend(): number {
    const lag = Math.ceil(this.#baselineLength / 5);
    const count = this.#baselineLength - lag;
    for (let i = 0; i < count; i++)
      this.#scratch[i] =
        (this.#values[i + lag]! - this.#values[i]!) / (this.#timeMs(i + lag) - this.#timeMs(i));
    const isSteady = quantile(this.#scratch, count, 0.15) > 0 || quantile(this.#scratch, count, 0.9) < 0;
    return isSteady ? Math.abs(quantile(this.#scratch, count, 0.5)) : 0;
  }

  /** Computes the residuals, from the middle of the baseline in both directions. */
  #follow(level: number): void {
    const trend = this.#trend();
    const middle = this.#baselineLength >> 1;
    this.#residuals[middle] = this.#values[middle]! - level;
    for (let direction = -1; direction <= 1; direction += 2) {
      let expected = level;
      for (let i = middle + direction; i >= 0 && i < this.#length; i += direction) {
        const speed = trend + (driftPerHour / 3_600_000) * Math.max(Math.abs(level), Math.abs(expected));
        const reach = speed * Math.abs(this.#timeMs(i) - this.#timeMs(i - direction));
        // The residual is taken before the move, so that noise keeps its size where points are far apart.
        const residual = this.#values[i]! - expected;
        expected += Math.max(-reach, Math.min(reach, residual));
        this.#residuals[i] = residual;
      }
    }
  }

  /** Returns the strongest run in one direction that ends in the window. It may start in the second half of the baseline. */
  #strongestRun(sign: number, noise: number): { readonly start: number; readonly end: number } | undefined {
    let best = 0;
    let bestStart = 0;
    let bestEnd = 0;
    for (let i = this.#baselineLength >> 1, start = i, sum = 0; i < this.#length; i++) {
      const gain =
        Math.max(-cusum.cap, Math.min(cusum.cap, (sign * this.#residuals[i]!) / noise)) - cusum.slack;
      sum += gain;
      // An excursion that ended within the baseline is not part of the run. `#shift` compares the run with it.
      if (sum <= 0 || (gain < -cusum.slack / 2 && i <= this.#baselineLength)) {
        sum = 0;
        start = i + 1;
      } else if (sum > best && i >= this.#baselineLength) {
        best = sum;
        bestStart = start;
        bestEnd = i + 1;
      }
    }
    return best > 0 ? { start: bestStart, end: bestEnd } : undefined;
  }

  /** Copies residuals into the scratch buffer, and returns it. */
  #signedResiduals(sign: number, start: number, end: number): Float64Array {
    for (let i = start; i < end; i++) this.#scratch[i - start] = sign * this.#residuals[i]!;
    return this.#scratch;
  }

  #shift(sign: 1 | -1, level: number, noise: number): LevelShift | undefined {
    const run = this.#strongestRun(sign, noise);
    if (run === undefined) return undefined;
    const { start, end } = run;
    const length = end - start;
    // In a long window, a daily cycle may have moved the series far from the level of the baseline.
    const before =
      this.#profile.cellCount > cellsUsual
        ? this.#median(Math.max(0, start - precedingPoints), start)
        : level;
    // The precedent is the height that the baseline reached in at least half as many points as the run has.
    const earlier = Math.min(start, this.#baselineLength);
    const rank = Math.max(earlier - Math.ceil(length / 2), earlier >> 1);
    const precedent = Math.max(0, valueAtRank(this.#signedResiduals(sign, 0, earlier), earlier, rank));
    // The expected value catches up with a lasting shift, so the upper quartile is nearer to its size than the median.
    const height = quantile(this.#signedResiduals(sign, start, end), length, 0.75);
    const excess = quantile(this.#scratch, length, 0.5) - precedentFactor * precedent;
    const required = noise * (threshold.long + threshold.single / length);
    const during = this.#median(start, end);
    if (!(excess > required) || sign * (during - before) <= 0) return undefined;

    const confidence = 1 - (required / excess) ** 2;
    const size = Math.min(1, height / Math.max(Math.abs(before), Math.abs(during)));
    const duration = saturated(length) / saturated(Math.max(length, this.#length - this.#baselineLength));
    const { isRate, firstsMs, lastsMs } = this.#profile;
    const entry = this.#entries[start]!;
    return {
      kind: sign > 0 ? "rose" : "fell",
      score: confidence * Math.sqrt(size) * duration,
      before,
      during,
      // A rate covers the time since the previous sample.
      sinceMs: isRate ? lastsMs[entry - 1]! : firstsMs[entry]!,
    };
  }
}

/** Maps a number of points to a weight: 0.4 for one, 0.67 for three, and nearly 1 for many. */
function saturated(points: number): number {
  return points / (points + 1.5);
}
