import { nextQueryTurn } from "@mon/base/node";
import type { SampleSelector, Series, TimeRange } from "@mon/store";
import { HeldMemory, isHistogramPart, Slabs } from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import { free } from "../memory.ts";
import type { JoinedSamples } from "../segments/overlap.ts";
import {
  cutPages,
  type Encoded,
  kindOf,
  type Page,
  readPages,
  type Samples,
  type TimeSet,
} from "../segments/page.ts";
import { PageJoiner } from "../segments/page-joiner.ts";
import { readTimes } from "../segments/segment-index.ts";
import { seriesOf } from "../segments/series-parts.ts";
import type { FoundHost } from "./findings.ts";
import { bytesAt, type FoundExtent, type HostInSegment } from "./found-extents.ts";
import { mayEndAfter } from "./histogram-order.ts";
import { batchesOf, hoursToRead, type ReadBatch, type WantedHost } from "./read-batches.ts";
import type { FoundSeries } from "./search.ts";
import { gainsFromSummaries, SummaryReader } from "./summary-reader.ts";

export interface ReadSeries extends JoinedSamples {
  readonly series: Series;
  /** Set if the samples were reduced. */
  readonly skipped?: Float64Array | undefined;
}

/** The samples of some series of a host. A host with many comes in several parts, which follow each other. */
export interface ReadPart {
  readonly hostId: string;
  readonly series: readonly ReadSeries[];
  readonly isLast: boolean;
  /** The number of descriptions of unreadable data up to the end of this part. */
  readonly missingCount: number;
}

interface SeriesTimes {
  readonly found: FoundSeries;
  readonly sets: readonly TimeSet[];
}

/** The samples that are decoded between two turns of the event loop: about a millisecond. */
const samplesPerTurn = 150_000;
/** The same while the next batch is loading. Each of its reads needs a turn, and all should end before the batch is needed. */
const samplesPerLoadingTurn = 50_000;
/** The fixed cost of a series, in samples. */
const samplesPerSeries = 200;

/** Hosts are yielded together until they have this many samples. Each series counts as `perSeries` more. */
const together = { samples: 8_192, perSeries: 64 } as const;

/** Reads and decodes the series that a search has found. */
export class SeriesReader {
  readonly #range: TimeRange;
  readonly #missing: Set<string>;
  readonly #signal: AbortSignal | undefined;
  readonly #slabs = new Slabs();
  /** The samples that were decoded for the current part. A caller that keeps them for longer counts them itself. */
  readonly #held: HeldMemory;
  readonly #allocate = (length: number): Float64Array => {
    this.#held.hold(Float64Array.BYTES_PER_ELEMENT * length);
    return this.#slabs.allocate(length);
  };
  readonly #joiner = new PageJoiner(this.#allocate, this.#allocate);
  readonly #summaries: SummaryReader | undefined;
  /** Caches the last timestamps that were cut to the range, so that consecutive series still share one array. */
  #cut = {
    whole: new Float64Array(0) as Float64Array,
    from: 0,
    to: 0,
    timestampsMs: new Float64Array(0) as Float64Array,
  };
  #work = 0;
  #scannedBytes = 0;
  #isLoading = false;

  /** @param missing - receives descriptions of unreadable data */
  constructor(
    range: TimeRange,
    missing: Set<string>,
    signal?: AbortSignal,
    { memory, reduction }: Pick<SampleSelector, "memory" | "reduction"> = {},
  ) {
    if (reduction !== undefined && gainsFromSummaries(reduction, range))
      this.#summaries = new SummaryReader(reduction, range, this.#allocate);
    this.#held = new HeldMemory(memory);
    this.#range = range;
    this.#missing = missing;
    this.#signal = signal;
  }

  /** Yields the series that have samples in the range, in the order given. */
  async *read(hosts: Iterable<WantedHost>): AsyncGenerator<ReadPart> {
    for await (const parts of this.readTogether(hosts)) for (const part of parts) yield part;
  }

  /** Like {@link read}, but yields small hosts together. A step of an asynchronous generator costs as much as decoding one of them. */
  async *readTogether(hosts: Iterable<WantedHost>): AsyncGenerator<readonly ReadPart[]> {
    let open: OpenHost | undefined;
    for await (const { batch, fileBlocks, uncached } of this.#loaded(batchesOf(hosts, this.#range))) {
      let parts: ReadPart[] = [];
      let size = 0;
      for (let index = 0; index < batch.parts.length; index++) {
        const { host, series, isLast } = batch.parts[index]!;
        if (open?.host !== host) open = this.#open(host);
        let read: ReadSeries[] = [];
        let isDue = false;
        const all = series();
        for (let i = 0; i < all.length; i++) {
          const one = all[i]!;
          const decoded = this.#decode(one, open, fileBlocks);
          if (decoded !== undefined) {
            // The first `push` would reserve 17 elements.
            if (all.length === 1) read = [decoded];
            else read.push(decoded);
          }
          size += together.perSeries + (decoded?.values.length ?? 0);
          const isTurnOver = this.#work >= (this.#isLoading ? samplesPerLoadingTurn : samplesPerTurn);
          isDue ||= isTurnOver;
          if (isDue && i + 1 < all.length && mayEndAfter(all, i)) {
            yield [
              ...parts,
              { hostId: host.hostId, series: read, isLast: false, missingCount: this.#missing.size },
            ];
            this.#held.release();
            [parts, read, size, isDue] = [[], [], 0, false];
          }
          if (!isTurnOver) continue;
          await nextQueryTurn(this.#signal, this.#work / samplesPerTurn);
          this.#work = 0;
          this.#signal?.throwIfAborted();
        }
        parts.push({ hostId: host.hostId, series: read, isLast, missingCount: this.#missing.size });
        size += all.length === 0 ? together.perSeries : 0;
        if (size < together.samples && index + 1 < batch.parts.length) continue;
        yield parts;
        this.#held.release();
        [parts, size] = [[], 0];
      }
      // The buffers have reached the old generation by now, where they would accumulate until they cause a full collection.
      for (const buffer of uncached) free(buffer);
      // A host may continue in the next batch, and its time sets refer to the freed buffers.
      open?.times?.clear();
    }
  }

  /** Lets the reader overwrite the arrays that it has yielded. */
  reuseMemory(): void {
    this.#joiner.forgetTimestamps();
    this.#summaries?.forgetTimestamps();
    this.#slabs.reuse();
  }

  /** Yields, batch by batch, the time sets of the pages that series have in the blocks of the range. It decodes no value. */
  async *timeSets(hosts: Iterable<WantedHost>): AsyncGenerator<Iterable<SeriesTimes>> {
    const times: OpenHost["times"] = new Map();
    for (const batch of batchesOf(hosts, this.#range)) yield this.#timeSetsIn(await this.#load(batch), times);
  }

  *#timeSetsIn({ batch, fileBlocks }: LoadedBatch, times: OpenHost["times"]): Generator<SeriesTimes> {
    for (const { series } of batch.parts)
      for (const found of series())
        yield { found, sets: this.#pagesOf(found.extents, times, fileBlocks).map((page) => page.times) };
  }

  /** Yields batches with their file blocks. The next batch is loaded while the caller decodes one. */
  async *#loaded(batches: Iterable<ReadBatch>): AsyncGenerator<LoadedBatch> {
    let loading: Promise<LoadedBatch> | undefined;
    let settled: Promise<unknown> | undefined;
    try {
      for (const batch of batches) {
        const loaded = await loading;
        loading = this.#load(batch);
        settled = Promise.allSettled([loading]);
        if (loaded !== undefined) yield loaded;
      }
      if (loading !== undefined) yield await loading;
    } finally {
      this.#held.release();
      // A caller that stops early may release the segments next.
      await settled;
    }
  }

  async #load(batch: ReadBatch): Promise<LoadedBatch> {
    const uncached: ArrayBuffer[] = [];
    const fileBlocks = new Map<number, Encoded | undefined>();
    this.#isLoading = true;
    for (const [segment, spans] of batch.spans) {
      const wanted = new Set(spans.values());
      for (const { size } of wanted) this.#scannedBytes += size;
      const loaded = await segment.file.fileBlocks(wanted, this.#scannedBytes, uncached);
      for (const [fileBlockId, { at }] of spans) fileBlocks.set(fileBlockId, loaded.get(at));
    }
    this.#isLoading = false;
    this.#signal?.throwIfAborted();
    return { batch, fileBlocks, uncached };
  }

  #open(host: FoundHost): OpenHost {
    const heads = new Array<readonly Samples[]>(host.heads.length);
    for (let i = 0; i < heads.length; i++) heads[i] = host.heads[i]!.samples(this.#range);
    return { host, heads, times: host.extentCount > 1 ? new Map() : undefined };
  }

  #pagesOf(extents: readonly FoundExtent[], timesOf: OpenHost["times"], fileBlocks: FileBlocksById): Page[] {
    const pages: Page[] = [];
    for (let i = 0; i < extents.length; i++) {
      const extent = extents[i]!;
      const { place, deleted } = extent;
      const hours = hoursToRead(place, this.#range);
      if ((extent.hours & hours) === 0) continue;
      let times = timesOf?.get(place);
      if (times === undefined) {
        const encoded = bytesAt(place, fileBlocks.get(place.fileBlockId));
        times = encoded && readTimes(place.host, encoded, hours);
        timesOf?.set(place, times);
      }
      const bytes = bytesAt(extent, fileBlocks.get(extent.fileBlockId));
      const known = pages.length;
      if (times === undefined || bytes === undefined) this.#missing.add(place.segment.noteDamagedFileBlock());
      else readPages(bytes, extent.kind, times, pages);
      if (deleted !== undefined) cutPages(pages, known, deleted);
    }
    return pages;
  }

  #join(pages: Page[], tails: readonly Samples[]): JoinedSamples | undefined {
    if (pages.length + tails.length === 0) return undefined;
    const joined = this.#joiner.join(pages, tails);
    this.#work += samplesPerSeries + joined.values.length;
    return joined;
  }

  #reduce(
    summaries: SummaryReader,
    { shape, target, kind, extents }: FoundSeries,
    tails: readonly Samples[],
    { times }: OpenHost,
    fileBlocks: FileBlocksById,
  ): ReadSeries | undefined {
    summaries.work = 0;
    const reduced = summaries.read(extents, {
      bytesAt: (location) => bytesAt(location, fileBlocks.get(location.fileBlockId)),
      pagesOf: (some) => this.#pagesOf(some, times, fileBlocks),
      join: (some) => this.#join(this.#pagesOf(some, times, fileBlocks), tails),
    });
    this.#work += summaries.work;
    return reduced && { series: seriesOf(shape, target, kind), ...reduced, flags: undefined, conflicts: 0 };
  }

  #decode(found: FoundSeries, open: OpenHost, fileBlocks: FileBlocksById): ReadSeries | undefined {
    const tails = new Array<Samples>(found.heads.length / 2);
    for (let i = 0; i < tails.length; i++)
      tails[i] = open.heads[found.heads[2 * i]!]![found.heads[2 * i + 1]!]!;
    const summaries = this.#summaries && !isHistogramPart(found.shape) ? this.#summaries : undefined;
    const reduced = summaries && this.#reduce(summaries, found, tails, open, fileBlocks);
    if (reduced !== undefined) return reduced.values.length === 0 ? undefined : reduced;
    const pages = this.#pagesOf(found.extents, open.times, fileBlocks);
    const joined = this.#join(pages, tails);
    if (joined === undefined) return undefined;
    const { timestampsMs: whole, values, flags, conflicts } = joined;
    if (whole !== this.#cut.whole) {
      const from = firstFrom(whole, this.#range.startMs);
      const to = Math.max(from, firstFrom(whole, Math.floor(this.#range.endMs) + 1));
      this.#cut = { whole, from, to, timestampsMs: partOf(whole, from, to) };
    }
    const { from, to, timestampsMs } = this.#cut;
    if (from === to) return undefined;
    const series = seriesOf(found.shape, found.target, tails.length > 0 ? found.kind : kindOf(pages));
    return {
      series,
      timestampsMs,
      values: partOf(values, from, to),
      flags: flags?.subarray(from, to),
      conflicts,
    };
  }
}

function partOf(numbers: Float64Array, from: number, to: number): Float64Array {
  return to - from === numbers.length ? numbers : numbers.subarray(from, to);
}

/** What the series of the current host share. */
interface OpenHost {
  readonly host: FoundHost;
  /** The host's samples in the head, indexed by generation and then by series. */
  readonly heads: readonly (readonly Samples[])[];
  /** Undefined for a host that has too few extents to share time sets. */
  readonly times: Map<HostInSegment, ReturnType<typeof readTimes> | undefined> | undefined;
}

/** A file block that is damaged is undefined. */
type FileBlocksById = ReadonlyMap<number, Encoded | undefined>;

interface LoadedBatch {
  readonly batch: ReadBatch;
  readonly fileBlocks: FileBlocksById;
  /** The buffers of those file blocks that only this batch uses. */
  readonly uncached: readonly ArrayBuffer[];
}
