import { getHeapStatistics } from "node:v8";
import { registerQuery } from "@mon/base/node";
import type { SelectRequest, SeriesSamples, SeriesSource } from "@mon/promql";
import { runBytes } from "@mon/promql/internal";
import type { HostShare, StoreSnapshot } from "@mon/store/internal";

/** Estimated memory of a series without its labels, and of each sample. */
const seriesBytes = 256;
const sampleBytes = 16;
/** The heap that the rest of a busy broker needs. The reads cached for one timestamp may use 1/16 of what is left. */
const reservedBytes = 192 * 1024 * 1024;
const heapDivisor = 16;
/** Reads of longer windows are not shared. Each query streams them itself. */
const windowMsMax = 600_000;
/** In a cluster, fetching the series of a selector once costs about as much as dividing this many rules among the brokers. */
const divisionsMax = 8;

/** The cached result of reading one selector. */
interface Read {
  readonly batches: readonly (readonly SeriesSamples[])[];
  readonly missing: readonly string[];
}

interface SharedRead {
  /** The metric name, or undefined if the selector has none. */
  readonly name: string | undefined;
  /** Resolves to undefined if the result exceeded the memory limit. */
  readonly read: Promise<Read | undefined>;
}

/** The cached reads for one evaluation timestamp. */
interface Instant {
  readonly atMs: number;
  readonly reads: Map<string, SharedRead>;
  /** How often each selector was read. */
  readonly uses: Map<string, number>;
  /** The same for the timestamp before. */
  readonly earlierUses: ReadonlyMap<string, number> | undefined;
  /** How often each selector was part of an expression that could be divided. */
  readonly divisions: Map<string, number>;
  bytes: number;
}

/**
 * Lets queries with the same evaluation timestamp share the reads of identical selectors. Rules are evaluated at the same
 * times, and many select the same series. Instant selectors and short windows are cached for the last two timestamps, so
 * that a late group does not fall further behind. If a result exceeds the memory limit, each query reads it separately.
 * A selector that only one query read at the timestamp before is not kept, unless a second one reads it.
 */
export class SharedReads {
  readonly #open: () => Promise<StoredSeries>;
  readonly #signal: AbortSignal;
  readonly #bytesMax: number;
  /** The caches of the last two timestamps, newest first. */
  #instants: readonly Instant[] = [];

  /** @param signal - aborts reads in progress */
  constructor(
    open: () => Promise<StoredSeries>,
    signal: AbortSignal,
    bytesMax: number = Math.max(0, getHeapStatistics().heap_size_limit - reservedBytes) / heapDivisor,
  ) {
    this.#open = open;
    this.#signal = AbortSignal.any([signal]);
    registerQuery(this.#signal, { isRule: true });
    this.#bytesMax = bytesMax;
  }

  /** Returns the source for a query at a timestamp. Queries share the sample arrays, and must not modify them. */
  async at(atMs: number): Promise<StoredSeries> {
    const [newest] = this.#instants;
    if (newest === undefined || atMs > newest.atMs)
      this.#instants = [
        {
          atMs,
          reads: new Map(),
          uses: new Map(),
          earlierUses: newest?.uses,
          divisions: new Map(),
          bytes: 0,
        },
        ...this.#instants.slice(0, 1),
      ];
    const instant = this.#instants.find((kept) => kept.atMs === atMs);
    const stored = await this.#open();
    if (instant === undefined) return stored;
    const { source, missing } = stored;
    const found = new Set<string>();
    const select = (request: SelectRequest): AsyncIterable<readonly SeriesSamples[]> =>
      request.lastOnly || request.untilMs - request.afterMs <= windowMsMax
        ? this.#shared(instant, request, source, found)
        : source.select(request);
    const shares: StoredSeries["shares"] = async (reads, signal) =>
      countDivision(instant, reads) > divisionsMax ? undefined : await stored.shares?.(reads, signal);
    return { ...stored, source: { select }, shares, missing: () => [...found, ...missing()] };
  }

  /** Invalidates the cached reads of metrics that were just written. */
  stored(names: ReadonlySet<string>): void {
    if (names.size === 0) return;
    for (const { reads } of this.#instants)
      for (const [key, { name }] of reads) if (name === undefined || names.has(name)) reads.delete(key);
  }

  async *#shared(
    instant: Instant,
    request: SelectRequest,
    own: SeriesSource,
    found: Set<string>,
  ): AsyncGenerator<readonly SeriesSamples[]> {
    const { matchers, afterMs, untilMs, lastOnly, memory } = request;
    const { atMs, reads, uses, earlierUses } = instant;
    const key = JSON.stringify([matchers, atMs - afterMs, atMs - untilMs, lastOnly]);
    uses.set(key, (uses.get(key) ?? 0) + 1);
    if (uses.get(key) === 1 && earlierUses?.get(key) === 1) return yield* own.select(request);
    let reading = reads.get(key)?.read;
    if (reading === undefined) {
      reading = this.#read(instant, { matchers, afterMs, untilMs, lastOnly, memory, signal: this.#signal });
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
      const bytes = batch.reduce(
        (sum, { labels, values, histograms }) =>
          sum + seriesBytes + labels.byteSize + sampleBytes * values.length + runBytes(histograms),
        0,
      );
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

/** Counts the reads of an expression. @returns the smallest of their counts, which is 0 if one cannot be shared */
function countDivision({ divisions }: Instant, reads: readonly SelectRequest[]): number {
  const counts = reads.map(({ matchers, afterMs, untilMs }) => {
    if (untilMs - afterMs > windowMsMax) return 0;
    const key = JSON.stringify([matchers, afterMs, untilMs]);
    divisions.set(key, (divisions.get(key) ?? 0) + 1);
    return divisions.get(key)!;
  });
  return Math.min(...counts);
}

/** One reader's view of the stored series. */
export interface StoredSeries {
  readonly source: SeriesSource;
  /** Returns human-readable descriptions of the data that could not be read so far. */
  readonly missing: () => readonly string[];
  /** Lets a worker read the same series from the store's files. It gives undefined if they must be read from `source`. */
  readonly snapshot?: (request: SelectRequest) => Promise<StoreSnapshot | undefined>;
  /** Assigns the hosts of some reads to the brokers that can evaluate them. It gives undefined if they must be read from `source`. */
  readonly shares?:
    | ((reads: readonly SelectRequest[], signal: AbortSignal) => Promise<readonly HostShare[] | undefined>)
    | undefined;
}
