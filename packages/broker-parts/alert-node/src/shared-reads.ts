import { getHeapStatistics } from "node:v8";
import type { SelectRequest, SeriesSamples, SeriesSource } from "@mon/promql";

/** What a series takes in memory with its labels, and what a sample adds. */
const seriesBytes = 600;
const sampleBytes = 16;
/** The share of the heap that is kept of an instant, as its inverse. */
const heapDivisor = 16;
/** Longer windows are read by each query for itself, a part at a time. */
const windowMsMax = 600_000;

/** What a selector has read. */
interface Read {
  readonly batches: readonly (readonly SeriesSamples[])[];
  readonly missing: readonly string[];
}

interface SharedRead {
  /** The metric's name; undefined where the selector names none. */
  readonly name: string | undefined;
  /** Undefined when it did not fit. */
  readonly read: Promise<Read | undefined>;
}

/** What was read for one instant. */
interface Instant {
  readonly atMs: number;
  readonly reads: Map<string, SharedRead>;
  bytes: number;
}

/**
 * Has queries at the same instant read a selector once: rules are evaluated at the same instants, and many look at the same series. Last
 * values and short windows are shared, for the last two instants: a group that is late would else become later still.
 * What does not fit, each query reads for itself.
 */
export class SharedReads {
  readonly #open: () => Promise<StoredSeries>;
  readonly #signal: AbortSignal;
  readonly #bytesMax: number;
  /** The newest first. */
  #instants: readonly Instant[] = [];

  /** @param signal - ends reads that are under way */
  constructor(
    open: () => Promise<StoredSeries>,
    signal: AbortSignal,
    bytesMax: number = getHeapStatistics().heap_size_limit / heapDivisor,
  ) {
    this.#open = open;
    this.#signal = signal;
    this.#bytesMax = bytesMax;
  }

  /** What is stored, for a query at an instant. Queries share the samples, and must not change them. */
  async at(atMs: number): Promise<StoredSeries> {
    const [newest] = this.#instants;
    if (newest === undefined || atMs > newest.atMs)
      this.#instants = [{ atMs, reads: new Map(), bytes: 0 }, ...this.#instants.slice(0, 1)];
    const instant = this.#instants.find((kept) => kept.atMs === atMs);
    const { source, missing } = await this.#open();
    if (instant === undefined) return { source, missing };
    const found = new Set<string>();
    const select = (request: SelectRequest): AsyncIterable<readonly SeriesSamples[]> =>
      request.lastOnly || request.untilMs - request.afterMs <= windowMsMax
        ? this.#shared(instant, request, source, found)
        : source.select(request);
    return { source: { select }, missing: () => [...found, ...missing()] };
  }

  /** Has the next query read metrics again of which samples were stored. */
  stored(names: ReadonlySet<string>): void {
    for (const { reads } of this.#instants)
      for (const [key, { name }] of reads) if (name === undefined || names.has(name)) reads.delete(key);
  }

  async *#shared(
    instant: Instant,
    request: SelectRequest,
    own: SeriesSource,
    found: Set<string>,
  ): AsyncGenerator<readonly SeriesSamples[]> {
    const { matchers, afterMs, untilMs, lastOnly } = request;
    const key = JSON.stringify([matchers, afterMs, untilMs, lastOnly]);
    const { reads } = instant;
    let reading = reads.get(key)?.read;
    if (reading === undefined) {
      reading = this.#read(instant, { matchers, afterMs, untilMs, lastOnly, signal: this.#signal });
      const name = matchers.find(({ label, type }) => label === "__name__" && type === "=")?.value;
      reads.set(key, { name, read: reading });
    }
    const read = await reading.catch((error: unknown) => {
      reads.delete(key);
      throw error;
    });
    if (read === undefined) return yield* own.select(request);
    for (const reason of read.missing) found.add(reason);
    yield* read.batches;
  }

  async #read(kept: Instant, request: SelectRequest): Promise<Read | undefined> {
    const { source, missing } = await this.#open();
    const batches: (readonly SeriesSamples[])[] = [];
    let ownBytes = 0;
    for await (const batch of source.select(request)) {
      const bytes = batch.reduce((sum, { values }) => sum + seriesBytes + sampleBytes * values.length, 0);
      if (kept.bytes + bytes > this.#bytesMax) {
        kept.bytes -= ownBytes;
        return undefined;
      }
      kept.bytes += bytes;
      ownBytes += bytes;
      batches.push(batch);
    }
    return { batches, missing: missing() };
  }
}

/** What is stored, for one reader. */
export interface StoredSeries {
  readonly source: SeriesSource;
  /** What could not be read so far, for people. */
  readonly missing: () => readonly string[];
}
