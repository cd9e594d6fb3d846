import { nextQueryTurn } from "@mon/base/node";
import { blockMs, type Series, StoreError, seriesKey, type TimeRange } from "@mon/store";
import { Slabs } from "@mon/store/internal";
import { type JoinedSamples, PartJoiner, samplesOfColumn } from "../segments/part-joiner.ts";
import type { FoundChunk } from "./chunk-reader.ts";
import { firstFrom } from "./cut-columns.ts";
import type { FragmentReuse } from "./decoded-fragments.ts";
import type { FragmentName } from "./fragment-reader.ts";
import type { SegmentPages } from "./read-caches.ts";
import { addPages, type SegmentExcerpt } from "./segment-reader.ts";
import type { SlicePlan } from "./slices.ts";
import { addValues, type FetchedRun, WholeFragments } from "./unpacked-reader.ts";
import type { Slot, WantedSeries } from "./wanted-series.ts";

/** The data that was fetched from Redis for a slice. */
export interface FetchedSlice {
  readonly unpacked: readonly FetchedRun[];
  /** Whether every fragment that was asked for still existed. */
  readonly isComplete: boolean;
  /** Has the samples of the fragments that did not have to be fetched. */
  readonly reuse: FragmentReuse<FragmentName> | undefined;
  /** Segments are in `pages` if they were read through the cache, and otherwise in `excerpts`. */
  readonly pages: readonly SegmentPages[];
  readonly excerpts: readonly SegmentExcerpt[];
  readonly chunks: readonly FoundChunk[];
  /** Descriptions of data that could not be read. The decoder appends to it. */
  readonly missing: string[];
}

/** The folded samples of a series. Series may share their timestamps. */
export interface DecodedRun extends Omit<JoinedSamples, "kind" | "conflicts"> {
  readonly series: Series;
}

export interface DecodedSlice extends TimeRange {
  readonly runs: readonly DecodedRun[];
  readonly conflicts: number;
  readonly missing: readonly string[];
}

/** The fixed costs of reading a host and of decoding a series, and the cost of one byte of a whole fragment, in units of one decoded sample. */
const work = { host: 1_000, series: 200, fragmentByte: 0.5 } as const;
/** Samples decoded in one turn of the event loop: one or two milliseconds. */
const samplesPerTurn = 131_072;

/** Decodes the slices of one selection, one at a time, and yields to the event loop whenever it has used up a turn. */
export class SliceDecoder {
  readonly #signal: AbortSignal | undefined;
  readonly #slabs = new Slabs();
  readonly #joiner = new PartJoiner();
  #last: Promise<unknown> = Promise.resolve();
  #work = 0;
  /** The last timestamps that were cut to the range. It is cached so that series that shared timestamps still share them. */
  #cut: { whole: Float64Array; from: number; to: number; timestampsMs: Float64Array } | undefined;

  constructor(signal: AbortSignal | undefined) {
    this.#signal = signal;
  }

  /** Decodes a slice after those that were passed before. @throws the signal's reason */
  decode(slice: SlicePlan, fetched: FetchedSlice, wanted: WantedSeries): Promise<DecodedSlice> {
    const result = this.#last.then(() => this.#decode(slice, fetched, wanted));
    // The caller handles the rejection through the returned promise.
    this.#last = result.catch(() => {});
    return result;
  }

  async #decode(slice: SlicePlan, fetched: FetchedSlice, wanted: WantedSeries): Promise<DecodedSlice> {
    for (const { pages, decoded } of wanted.slots)
      if (pages.length + decoded.length > 0) pages.length = decoded.length = 0;
    const { unpacked, excerpts, chunks, missing } = fetched;
    for (const segment of fetched.pages) addCachedPages(segment, slice.blocks, wanted.sorted!);
    for (const excerpt of excerpts) addPages(excerpt, slice.blocks, missing);
    for (const run of unpacked) if (run.picks !== undefined) addValues(run, run.picks, missing, this.#slabs);
    const hasWhole = unpacked.some(({ picks }) => picks === undefined);
    let conflicts = hasWhole ? await this.#addWhole(fetched, wanted) : 0;
    fetched.reuse?.complete(wanted.slots, fetched.isComplete && conflicts + missing.length === 0);
    if (chunks.length > 0) await this.#addChunks(slice, fetched, wanted);
    const runs: DecodedRun[] = [];
    this.#cut = undefined;
    for (const slot of wanted.slots) {
      if (slot.pages.length + slot.decoded.length === 0) continue;
      let samples = 0;
      try {
        const joined = this.#joiner.join(slot);
        const run = this.#runOf(slot.series, joined, slice);
        if (run !== undefined) runs.push(run);
        conflicts += joined.conflicts;
        samples = joined.values.length;
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        missing.push(`${seriesKey(slot.series)} from ${slice.startMs} on: ${error.message}`);
      }
      if (this.#isSpent(work.series + samples)) await this.#nextTurn();
    }
    return { startMs: slice.startMs, endMs: slice.endMs, runs, conflicts, missing };
  }

  /**
   * Yields before a batch of hosts is read, if this turn has decoded any. A query that waits here holds no replies, which the
   * garbage collector would have to copy.
   */
  async beforeBatch(hosts: number): Promise<void> {
    if (this.#work > 0) await this.#nextTurn((this.#work + work.host * hosts) / samplesPerTurn);
  }

  /** Charges work to the current turn, and returns whether the turn is used up. */
  #isSpent(samples: number): boolean {
    this.#work += samples;
    return this.#work >= samplesPerTurn;
  }

  async #nextTurn(cost = 1): Promise<void> {
    this.#work = 0;
    await nextQueryTurn(this.#signal, cost);
    this.#signal?.throwIfAborted();
  }

  async #addChunks(range: TimeRange, { chunks, missing }: FetchedSlice, wanted: WantedSeries): Promise<void> {
    for (const { chunk, place } of chunks) {
      for (const [index, series] of chunk.series.entries()) {
        const slot = wanted.slotOf(series);
        if (slot === undefined) continue;
        try {
          const column = chunk.column(index, range);
          if (column.values.length > 0) slot.decoded.push(samplesOfColumn(column));
        } catch (error) {
          if (!(error instanceof StoreError)) throw error;
          missing.push(`${seriesKey(series)} in the block at ${place.blockStartMs}: ${error.message}`);
        }
        // Chunk columns are charged more, because they may need zstd decompression, which is the slowest step.
        if (this.#isSpent(20 * work.series)) await this.#nextTurn();
      }
    }
  }

  /** @returns the number of conflicts among the fragments */
  async #addWhole({ unpacked, missing }: FetchedSlice, wanted: WantedSeries): Promise<number> {
    const rows = unpacked.flatMap((run) => (run.picks === undefined ? run.rows : []));
    const whole = new WholeFragments(wanted);
    for (const row of rows.sort((a, b) => a.timestampMs - b.timestampMs)) {
      whole.add(row, missing);
      if (this.#isSpent(work.fragmentByte * row.bytes.length)) await this.#nextTurn();
    }
    return whole.finish();
  }

  /** Cuts samples to a range. @returns undefined if none are left */
  #runOf(series: Series, joined: JoinedSamples, { startMs, endMs }: TimeRange): DecodedRun | undefined {
    const { kind, timestampsMs: whole, values, flags } = joined;
    if (this.#cut?.whole !== whole) {
      const from = firstFrom(whole, startMs);
      const to = firstFrom(whole, endMs + 1);
      this.#cut = { whole, from, to, timestampsMs: viewOf(whole, from, to) };
    }
    const { from, to, timestampsMs } = this.#cut;
    if (from >= to) return undefined;
    return {
      series: kind === series.kind ? series : { name: series.name, labels: series.labels, kind },
      timestampsMs,
      values: viewOf(values, from, to),
      flags: flags?.subarray(from, to),
    };
  }
}

/** Adds the pages of some blocks to the slots, which are sorted by id. */
function addCachedPages({ series }: SegmentPages, blocks: readonly number[], slots: readonly Slot[]): void {
  const first = blocks[0]!;
  const last = blocks[blocks.length - 1]!;
  const hasGaps = last - first >= blocks.length * blockMs;
  for (let i = 0; i < slots.length; i++) {
    for (const page of series[i]!) {
      const block = page.times.blockStartMs;
      if (hasGaps ? blocks.includes(block) : block >= first && block <= last) slots[i]!.pages.push(page);
    }
  }
}

function viewOf(numbers: Float64Array, from: number, to: number): Float64Array {
  return to - from === numbers.length ? numbers : numbers.subarray(from, to);
}
