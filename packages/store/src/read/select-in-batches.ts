import type { TimeRange } from "../sample/time-range.ts";
import type { HostRuns, HostSeries } from "../store.ts";
import { samplesIn } from "./reduction.ts";
import { RunJoiner } from "./run-joiner.ts";

/** Reads several hosts at a time. */
export interface BatchReader {
  /** The approximate number of samples that one read should return. */
  readonly samplesPerRead: number;
  /** Yields to the event loop. */
  readonly breathe: () => Promise<void>;
  /** Returns the fixed share of a batch that a host takes regardless of its samples: above 0, and at most 1. */
  shareOf(host: HostSeries): number;
  /** Reads a range of several hosts, and returns one result for each, in order. */
  read(hosts: readonly HostSeries[], range: TimeRange): Promise<readonly HostRuns[]>;
}

/** The times that a `Date` can hold, in milliseconds to either side of the epoch. */
const instantMsMax = 8.64e15;

/** The initial estimate of samples per series and millisecond: one every 15 s. */
const firstDensity = 1 / 15_000;

/** One read may lower the estimate by at most this factor, because the next range may have samples even if this one had none. */
const densityFallMax = 4;

/**
 * Reads hosts in batches, whose size is estimated from the sample density of earlier reads. A host that exceeds a batch is read
 * in several time ranges. The next batch is prefetched, so two are held in memory.
 *
 * @throws the errors of `hosts` and of the reader
 */
export async function* selectInBatches(
  hosts: AsyncIterable<HostSeries>,
  range: TimeRange,
  reader: BatchReader,
): AsyncGenerator<HostRuns> {
  const batches = new Batches(range, reader).read(hosts);
  let next = batches.next();
  try {
    for (let batch = await next; batch.done !== true; batch = await next) {
      next = batches.next();
      // The promise is awaited later. This prevents an unhandled rejection until then.
      next.catch(() => {});
      yield* batch.value;
    }
  } finally {
    await batches.return();
  }
}

class Batches {
  readonly #startMs: number;
  readonly #endMs: number;
  readonly #reader: BatchReader;
  #density = firstDensity;

  constructor({ startMs, endMs }: TimeRange, reader: BatchReader) {
    this.#startMs = Math.max(Math.ceil(startMs), -instantMsMax);
    this.#endMs = Math.min(Math.floor(endMs), instantMsMax);
    this.#reader = reader;
  }

  async *read(hosts: AsyncIterable<HostSeries>): AsyncGenerator<readonly HostRuns[], void> {
    if (!(this.#startMs <= this.#endMs)) return;
    let batch: HostSeries[] = [];
    let series = 0;
    let share = 0;
    for await (const host of hosts) {
      const own = this.#reader.shareOf(host);
      const fits =
        share + own <= 1 && this.#lengthMs(series + host.series.length) > this.#endMs - this.#startMs;
      if (!fits && batch.length > 0) {
        yield await this.#readBatch(batch, series);
        [batch, series, share] = [[], 0, 0];
      }
      batch.push(host);
      series += host.series.length;
      share += own;
    }
    if (batch.length > 0) yield await this.#readBatch(batch, series);
  }

  /** Returns the length of the time range that fills one read with this many series. */
  #lengthMs(series: number): number {
    return Math.ceil(this.#reader.samplesPerRead / (series * this.#density));
  }

  async #readBatch(hosts: readonly HostSeries[], series: number): Promise<readonly HostRuns[]> {
    const stretches: (readonly HostRuns[])[] = [];
    for (let startMs = this.#startMs; startMs <= this.#endMs; ) {
      const endMs = Math.min(startMs + this.#lengthMs(series) - 1, this.#endMs);
      const found = await this.#reader.read(hosts, { startMs, endMs });
      let samples = 0;
      for (const { runs } of found) for (const run of runs) samples += samplesIn(run);
      const density = samples / (Math.max(series, 1) * (endMs - startMs + 1));
      this.#density = Math.max(density, this.#density / densityFallMax, Number.MIN_VALUE);
      stretches.push(found);
      startMs = endMs + 1;
    }
    if (stretches.length === 1) return stretches[0]!;
    const joiner = new RunJoiner(this.#reader.breathe);
    const joined: HostRuns[] = [];
    for (const [index, { hostId }] of hosts.entries()) {
      const parts = stretches.map((found) => found[index]!);
      const missing = [...new Set(parts.flatMap((part) => part.missing))];
      joined.push({ hostId, runs: await joiner.joinAny(parts.flatMap(({ runs }) => runs)), missing });
    }
    return joined;
  }
}
