import { blockMs, type TimeRange } from "@mon/store";
import type { Reduction } from "@mon/store/internal";
import { type ByteReader, CellReducer, type RunSamples, Slabs } from "@mon/store/internal";
import { firstFrom } from "../chunks/block-walk.ts";
import type { Encoded, Page, Samples } from "../segments/page.ts";
import { PageDecoder } from "../segments/page-decoder.ts";
import { hasSummary, openSummary, SummaryValues, Timeline, trend } from "../segments/summary.ts";
import { hoursIn } from "../segments/visibility.ts";
import type { FoundExtent, Location } from "./found-extents.ts";
import { hoursToRead } from "./read-batches.ts";

/** Gives access to the stored samples of one series. */
export interface StoredSamples {
  /** @returns undefined if the file block is damaged */
  readonly bytesAt: (location: Location) => Encoded | undefined;
  readonly pagesOf: (extents: readonly FoundExtent[]) => Page[];
  /** Decodes some extents, and folds them with the samples in the head. @returns undefined if there are no samples */
  readonly join: (extents: readonly FoundExtent[]) => Samples | undefined;
}

/** An extent whose summary describes exactly its visible samples. */
interface Summarized {
  readonly extent: FoundExtent;
  readonly bytes: Encoded;
  readonly timeline: Timeline;
  readonly columns: ByteReader;
}

/** What a summary and a page cost, in decoded samples. */
const work = { perSummary: 300, perPage: 100 } as const;

/** Whether summaries save work for a read. With shorter steps or ranges, edges cut all or most periods. */
export function gainsFromSummaries({ stepMs }: Reduction, { startMs, endMs }: TimeRange): boolean {
  return (stepMs === 0 || stepMs >= blockMs) && endMs - startMs >= 2 * blockMs;
}

/** Reduces series from the summaries of their extents. It decodes only the periods that an edge cuts, or that have a reset or a NaN. */
export class SummaryReader {
  /** The work so far, in decoded samples. The caller resets it. */
  work = 0;
  readonly #range: TimeRange;
  readonly #reducer: CellReducer;
  readonly #values: SummaryValues;
  /** The highest trend of a period whose summary is sufficient. */
  readonly #trendMax: number;
  readonly #allocate: (length: number) => Float64Array;
  /** One for each extent of a series. The next series mostly has the same timelines in the same order. */
  readonly #timelines: Timeline[] = [];
  readonly #timelineSlabs = new Slabs();
  #previous: RunSamples | undefined;
  readonly #decoder = new PageDecoder();

  /** @param allocate - provides the memory of the results */
  constructor(reduction: Reduction, range: TimeRange, allocate: (length: number) => Float64Array) {
    this.#range = range;
    this.#reducer = new CellReducer(reduction);
    this.#values = new SummaryValues(reduction.keep);
    this.#trendMax = reduction.keep === "counter" ? trend.monotonic : trend.mixed;
    this.#allocate = allocate;
  }

  /** Returns the reduced samples of a series in the range, or undefined if none of its extents has a usable summary. */
  read(extents: readonly FoundExtent[], stored: StoredSamples): RunSamples | undefined {
    const summarized: Summarized[] = [];
    const others: FoundExtent[] = [];
    const wanted = extents.filter(({ hours, place }) => (hours & hoursToRead(place, this.#range)) !== 0);
    const located = wanted.map(stored.bytesAt);
    // The first byte of each extent misses the processor's cache. In a loop of their own, these misses overlap.
    const withSummary = located.map((bytes) => bytes !== undefined && hasSummary(bytes));
    for (let i = 0; i < wanted.length; i++) {
      const opened = withSummary[i] && this.#open(wanted[i]!, located[i]!, stored, summarized.length);
      if (opened) summarized.push(opened);
      else others.push(wanted[i]!);
    }
    if (summarized.length === 0) return undefined;
    if (!areInOrder(summarized)) summarized.sort((a, b) => firstMsOf(a) - firstMsOf(b));
    let samples = stored.join(others);
    const usable = withoutOverlaps(summarized, samples ?? noSamples, others);
    if (usable.length < summarized.length) samples = stored.join(others);
    const { timestampsMs, values } = samples ?? noSamples;
    let next = firstFrom(timestampsMs, this.#range.startMs);
    const end = firstFrom(timestampsMs, Math.floor(this.#range.endMs) + 1);
    for (const one of usable) {
      if (next < end && timestampsMs[next]! < firstMsOf(one)) {
        const before = Math.min(end, firstFrom(timestampsMs, firstMsOf(one)));
        this.#reducer.addSamples(timestampsMs, values, next, before);
        next = before;
      }
      this.#addExtent(one, stored);
    }
    this.#reducer.addSamples(timestampsMs, values, next, end);
    this.#decoder.forgetPage();
    this.work += work.perSummary * summarized.length;
    this.#previous = this.#reducer.take(this.#allocate, this.#previous);
    return this.#previous;
  }

  /** Stops sharing the timestamps of earlier series, so that their memory can be reused. */
  forgetTimestamps(): void {
    this.#previous = undefined;
  }

  #open(extent: FoundExtent, bytes: Encoded, stored: StoredSamples, index: number): Summarized | undefined {
    const { place, hours, deleted } = extent;
    const unread = hours & place.host.hours & ~place.hours;
    const hasHiddenPages = unread !== 0 && (unread & hoursIn(place.host, place.range)) !== 0;
    if (deleted !== undefined || hasHiddenPages) return undefined;
    const hostTimes = stored.bytesAt(place);
    if (hostTimes === undefined) return undefined;
    if (index === this.#timelines.length) this.#timelines.push(new Timeline(this.#timelineSlabs.allocate));
    const timeline = this.#timelines[index]!;
    const columns = openSummary(bytes, hostTimes, place.segment.info.startHour * blockMs, timeline);
    return { extent, bytes, timeline, columns };
  }

  #addExtent({ extent, bytes, timeline, columns }: Summarized, stored: StoredSamples): void {
    const { startMs, endMs } = this.#range;
    const { firstsMs, lastsMs, length } = timeline;
    const { trends } = this.#values;
    this.#values.read(columns, bytes.memory, timeline);
    let pages: Page[] | undefined;
    let page = 0;
    for (let period = 0, end = 0; period < length && firstsMs[period]! <= endMs; period++) {
      if (lastsMs[period]! < startMs) continue;
      if (firstsMs[period]! >= startMs) {
        end = Math.max(end, period);
        while (end < length && trends[end]! <= this.#trendMax && lastsMs[end]! <= endMs) end++;
        period = this.#reducer.addPeriods(timeline, this.#values, period, end);
        if (period === length || firstsMs[period]! > endMs) return;
      }
      pages ??= stored.pagesOf([extent]);
      while (page < pages.length && pages[page]!.times.blockStartMs + blockMs <= firstsMs[period]!) page++;
      for (let i = page; i < pages.length && pages[i]!.times.blockStartMs <= lastsMs[period]!; i++)
        this.#addPage(pages[i]!, timeline, period);
    }
  }

  /** Adds the samples that a page has in a period. */
  #addPage(page: Page, { firstsMs, lastsMs }: Timeline, period: number): void {
    const { count } = page.times;
    if (this.#decoder.moveTo(page)) this.work += work.perPage + count;
    const { timestampsMs, values } = this.#decoder;
    const from = firstFrom(timestampsMs, Math.max(firstsMs[period]!, this.#range.startMs), count);
    const to = firstFrom(timestampsMs, Math.floor(Math.min(lastsMs[period]!, this.#range.endMs)) + 1, count);
    const areChecked = this.#values.trends[period]! <= this.#trendMax;
    this.#reducer.addSamples(timestampsMs, values, from, to, areChecked);
  }
}

const noSamples: Samples = {
  timestampsMs: new Float64Array(0),
  values: new Float64Array(0),
  flags: undefined,
};

function firstMsOf({ timeline }: Summarized): number {
  return timeline.firstsMs[0]!;
}

function lastMsOf({ timeline }: Summarized): number {
  return timeline.lastsMs[timeline.length - 1]!;
}

function areInOrder(all: readonly Summarized[]): boolean {
  for (let i = 1; i < all.length; i++) if (firstMsOf(all[i]!) < firstMsOf(all[i - 1]!)) return false;
  return true;
}

/**
 * Returns the extents whose time ranges overlap neither each other nor any of some samples.
 *
 * @param sorted - ascending by first timestamp
 * @param overlapping - receives the others
 */
function withoutOverlaps(
  sorted: readonly Summarized[],
  { timestampsMs }: Samples,
  overlapping: FoundExtent[],
): Summarized[] {
  const apart: Summarized[] = [];
  let reachedMs = Number.NEGATIVE_INFINITY;
  for (let i = 0; i < sorted.length; i++) {
    const one = sorted[i]!;
    const lastMs = lastMsOf(one);
    const sample = firstFrom(timestampsMs, firstMsOf(one));
    const overlaps =
      firstMsOf(one) <= reachedMs ||
      (i + 1 < sorted.length && firstMsOf(sorted[i + 1]!) <= lastMs) ||
      (sample < timestampsMs.length && timestampsMs[sample]! <= lastMs);
    if (overlaps) overlapping.push(one.extent);
    else apart.push(one);
    reachedMs = Math.max(reachedMs, lastMs);
  }
  return apart;
}
