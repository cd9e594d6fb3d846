/** The number of buckets for each doubling (octave). The values in a bucket lie within 9 % of each other. */
const bucketsPerOctave = 8;
/** Buckets from 2^-10 ms to 2^20 ms, about 17 minutes. */
const octaveMin = -10;
const bucketCount = 30 * bucketsPerOctave;
/** The exponents of the upper bounds of {@link RollingLatency.buckets}: 0.5 ms, 1 ms, 2 ms and so on to 16.384 s. */
const octaves = Array.from({ length: 16 }, (_, i) => i - 1);
/** The number of time slots in the window. The oldest slot expires as a whole. */
const slotCount = 6;

/** A distribution of durations, in milliseconds. */
export interface LatencySummary {
  readonly count: number;
  readonly p50Ms: number;
  readonly p95Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

/** One stretch of the window. */
interface Slot {
  readonly counts: Uint32Array;
  maxMs: number;
  endsAtMs: number;
}

/** A cumulative histogram bucket: the number of durations up to a bound. */
interface LatencyBucket {
  readonly upToMs: number;
  readonly count: number;
}

/**
 * An exponential histogram of the durations in a sliding window, by default a minute, in constant memory.
 * {@link RollingLatency.total} and {@link RollingLatency.buckets} cover all durations since the start instead.
 */
export class RollingLatency {
  readonly #slotMs: number;
  readonly #slots: Slot[];
  readonly #counts = new Float64Array(bucketCount);
  #current = 0;
  #count = 0;
  #sumMs = 0;

  /** @param windowMs - the length of the sliding window, in milliseconds */
  constructor(windowMs = 60_000) {
    this.#slotMs = windowMs / slotCount;
    this.#slots = Array.from({ length: slotCount }, () => ({
      counts: new Uint32Array(bucketCount),
      maxMs: 0,
      endsAtMs: 0,
    }));
  }

  /** The count and the sum of all durations since the start. */
  get total(): { readonly count: number; readonly sumMs: number } {
    return { count: this.#count, sumMs: this.#sumMs };
  }

  /** Returns cumulative buckets of all durations since the start. */
  buckets(): LatencyBucket[] {
    let index = 0;
    let count = 0;
    return octaves.map((octave) => {
      for (; index < (octave - octaveMin) * bucketsPerOctave; index++) count += this.#counts[index]!;
      return { upToMs: 2 ** octave, count };
    });
  }

  record(durationMs: number, nowMs: number = performance.now()): void {
    this.#count++;
    this.#sumMs += durationMs;
    const slot = this.#slotAt(nowMs);
    const octave = Math.log2(Math.max(durationMs, 2 ** octaveMin)) - octaveMin;
    // A bucket includes its upper bound.
    const bucket = Math.min(Math.max(Math.ceil(octave * bucketsPerOctave), 1), bucketCount) - 1;
    slot.counts[bucket]!++;
    this.#counts[bucket]!++;
    if (durationMs > slot.maxMs) slot.maxMs = durationMs;
  }

  summary(nowMs: number = performance.now()): LatencySummary {
    const live = this.#slots.filter((slot) => slot.endsAtMs > nowMs - this.#slotMs * (slotCount - 1));
    const counts = new Float64Array(bucketCount);
    let count = 0;
    let maxMs = 0;
    for (const slot of live) {
      maxMs = Math.max(maxMs, slot.maxMs);
      for (let i = 0; i < bucketCount; i++) {
        counts[i]! += slot.counts[i]!;
        count += slot.counts[i]!;
      }
    }
    const atMost = (share: number): number => Math.min(quantile(counts, count * share), maxMs);
    return { count, p50Ms: atMost(0.5), p95Ms: atMost(0.95), p99Ms: atMost(0.99), maxMs };
  }

  #slotAt(nowMs: number): Slot {
    const current = this.#slots[this.#current]!;
    if (nowMs < current.endsAtMs) return current;
    this.#current = (this.#current + 1) % slotCount;
    const next = this.#slots[this.#current]!;
    next.counts.fill(0);
    next.maxMs = 0;
    next.endsAtMs = nowMs + this.#slotMs;
    return next;
  }
}

/** Returns the upper bound of the bucket that holds the value with this rank. */
function quantile(counts: Float64Array, rank: number): number {
  let seen = 0;
  for (let i = 0; i < counts.length; i++) {
    seen += counts[i]!;
    if (seen > 0 && seen >= rank) return 2 ** ((i + 1) / bucketsPerOctave + octaveMin);
  }
  return 0;
}
