import { groupByWholeSeries, isHistogramPart, isSameWholeSeries } from "../sample/histogram-part.ts";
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
  /** Whether a large host may be yielded in several results, as with `SampleSelector.splitsHosts`. */
  readonly splitsHosts?: boolean | undefined;
  /** If present, it yields the results of each host that exceeds a batch. */
  readonly readLarge?: ((host: HostSeries) => AsyncIterable<HostRuns>) | undefined;
}

/** The times that a `Date` can hold, in milliseconds to either side of the epoch. */
const instantMsMax = 8.64e15;

/** The initial estimate of samples per series and millisecond: one every 15 s. */
const firstDensity = 1 / 15_000;

/** One read may lower the estimate by at most this factor, because the next range may have samples even if this one had none. */
const densityFallMax = 4;

/** A result of a split host has the samples of about this many reads, and at least this many series. Each lists the host's data again. */
const splitSize = { reads: 4, seriesMin: 16 } as const;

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
        yield* this.#results(batch, series);
        [batch, series, share] = [[], 0, 0];
      }
      batch.push(host);
      series += host.series.length;
      share += own;
    }
    if (batch.length > 0) yield* this.#results(batch, series);
  }

  async *#results(hosts: readonly HostSeries[], series: number): AsyncGenerator<readonly HostRuns[], void> {
    const { readLarge, splitsHosts } = this.#reader;
    // A host that exceeds a batch is alone in it.
    const isLarge = this.#lengthMs(series) <= this.#endMs - this.#startMs;
    if (isLarge && readLarge !== undefined) for await (const result of readLarge(hosts[0]!)) yield [result];
    else if (isLarge && splitsHosts) yield* this.#readBySeries(hosts[0]!);
    else yield await this.#readBatch(hosts, series);
  }

  async *#readBySeries({ hostId, series: listed }: HostSeries): AsyncGenerator<readonly HostRuns[], void> {
    const series = listed.some(isHistogramPart) ? groupByWholeSeries(listed, (one) => one).flat() : listed;
    const samplesMax = splitSize.reads * this.#reader.samplesPerRead;
    let count = samplesMax / (this.#density * (this.#endMs - this.#startMs + 1));
    for (let start = 0; start < series.length; ) {
      let end = start + Math.max(splitSize.seriesMin, Math.floor(count));
      while (end < series.length && isSameWholeSeries(series[end]!, series[end - 1]!)) end++;
      const some = series.slice(start, end);
      const found = await this.#readBatch([{ hostId, series: some }], some.length);
      count = some.length * Math.min(densityFallMax, samplesMax / samplesOf(found));
      start += some.length;
      yield found;
    }
  }

  /** Returns the length of the time range that fills one read with this many series. */
  #lengthMs(series: number): number {
    return Math.ceil(this.#reader.samplesPerRead / (series * this.#density));
  }

  async #readBatch(hosts: readonly HostSeries[], series: number): Promise<readonly HostRuns[]> {
    const reads: (readonly HostRuns[])[] = [];
    for (let startMs = this.#startMs; startMs <= this.#endMs; ) {
      const endMs = Math.min(startMs + this.#lengthMs(series) - 1, this.#endMs);
      const found = await this.#reader.read(hosts, { startMs, endMs });
      const density = samplesOf(found) / (Math.max(series, 1) * (endMs - startMs + 1));
      this.#density = Math.max(density, this.#density / densityFallMax, Number.MIN_VALUE);
      reads.push(found);
      startMs = endMs + 1;
    }
    if (reads.length === 1) return reads[0]!;
    const joiner = new RunJoiner(this.#reader.breathe);
    const joined: HostRuns[] = [];
    for (const [index, { hostId }] of hosts.entries())
      joined.push(
        await joiner.joinResults(
          hostId,
          reads.map((found) => found[index]!),
        ),
      );
    return joined;
  }
}

function samplesOf(results: readonly HostRuns[]): number {
  let samples = 0;
  for (const { runs } of results) for (const run of runs) samples += samplesIn(run);
  return samples;
}
