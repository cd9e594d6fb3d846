import { setImmediate as nextTurn } from "node:timers/promises";
import type { SeriesColumn } from "@mon/store";
import { chunkFromEncoded, decodeColumn, isKeyBefore, type Piece } from "@mon/store/internal";
import type { FoundHost } from "../query/findings.ts";
import { bytesAt, type FoundExtent } from "../query/found-extents.ts";
import { pieceMax } from "../query/host-segments.ts";
import { Search } from "../query/search.ts";
import { checksumBytes, rangeOfWindow, type Span } from "../segments/format.ts";
import { type BlockTimes, cutPages, type Encoded, memoryOf, type Page, readPages } from "../segments/page.ts";
import type { FileBlocks } from "../segments/segment-file.ts";
import { readTimes } from "../segments/segment-index.ts";
import type { Segment } from "../segments/segment-list.ts";
import { seriesOf } from "../segments/series-parts.ts";

/** The memory of the hosts of one pass. A host that takes more is read partition by partition instead. */
const memoryBytesMax = 8 * 1024 * 1024;
/** The approximate memory of an extent, beyond its bytes. */
const extentBytes = 350;
/** The same for a host: its buffer with two views, its labels and its time sets. In a small host, that is most of the memory. */
const hostBytes = 1_200;
/** Loading yields to the event loop after hosts with this much memory. */
const turnBytes = 128 * 1024;

interface Extent extends Encoded, Pick<FoundExtent, "deleted"> {
  readonly series: SeriesColumn["series"];
  /** One bit for each hour from its first to its last page. */
  readonly hours: number;
}

/**
 * All pages of one host in one segment, in memory. They are spread over the whole file, so finding and reading them costs as much for
 * one partition as for all of the window.
 */
export class HostPages {
  readonly memoryBytes: number;
  readonly #extents: readonly Extent[];
  #inKeyOrder: readonly Extent[] | undefined;
  /** The host's time sets, indexed by the hour within the segment's window. */
  readonly #times: readonly (BlockTimes | undefined)[];

  private constructor(extents: readonly Extent[], times: readonly (BlockTimes | undefined)[], bytes: number) {
    this.#extents = extents;
    this.#times = times;
    this.memoryBytes = bytes;
  }

  /** Finds all extents of some hosts. @param hold - called with the memory that the result takes */
  static async find(
    segment: Segment,
    hostIds: readonly string[],
    hold?: (bytes: number) => void,
  ): Promise<Search> {
    const search = new Search({ hostIds, range: rangeOfWindow(segment.info) }, hold && { hold });
    await search.addSegments([segment]);
    return search;
  }

  /**
   * Reads hosts in one pass. Those that are too large together, or cannot be read in full, are left out.
   *
   * @param finding - may have further hosts
   */
  static async load(
    segment: Segment,
    hostIds: readonly string[],
    finding: Promise<Search> = HostPages.find(segment, hostIds),
  ): Promise<Map<string, HostPages>> {
    const loaded = new Map<string, HostPages>();
    const search = await finding;
    if (search.missing.size > 0) return loaded;
    const wanted = new Set(hostIds);
    const spans = new Set<Span>();
    let bytesLeft = memoryBytesMax;
    const fitting = [...search.hosts()].filter((found) => {
      if (!wanted.has(found.hostId)) return false;
      const extents = search.extentsOf(found);
      const bytes = hostBytes + sizeOf(extents) + extentBytes * extents.length;
      if (bytes > bytesLeft) return false;
      bytesLeft -= bytes;
      spans.add(extents[0]!.place.fileBlock);
      for (const { fileBlock } of extents) spans.add(fileBlock);
      return true;
    });
    const blocks = await segment.file.readSpans([...spans]);
    let copiedBytes = 0;
    for (const found of fitting) {
      const pages = HostPages.#copy(search, found, blocks);
      if (pages !== undefined) loaded.set(found.hostId, pages);
      copiedBytes += pages?.memoryBytes ?? 0;
      if (copiedBytes < turnBytes) continue;
      copiedBytes = 0;
      await nextTurn();
    }
    return loaded;
  }

  static #copy(search: Search, found: FoundHost, blocks: FileBlocks): HostPages | undefined {
    const all = search.extentsOf(found);
    const { place } = all[0]!;
    const size = sizeOf(all);
    // The blocks have the extents of other hosts too, so they are not kept.
    const memory = memoryOf(new Uint8Array(size + checksumBytes));
    let end = 0;
    const keep = (source: Encoded): Encoded => {
      const start = end;
      memory.bytes.set(source.memory.bytes.subarray(source.start, source.end), start);
      end += source.end - source.start;
      return { memory, start, end };
    };
    const times = bytesAt(place, blocks.get(place.fileBlock.at));
    if (times === undefined) return undefined;
    const kept: Extent[] = [];
    for (const { shape, target, extents } of search.seriesOf(found)) {
      for (const extent of extents) {
        const source = bytesAt(extent, blocks.get(extent.fileBlock.at));
        if (source === undefined) return undefined;
        const series = seriesOf(shape, target, extent.kind);
        const { start } = keep(source);
        kept.push({ memory, start, end, series, hours: extent.hours, deleted: extent.deleted });
      }
    }
    return new HostPages(
      kept,
      readTimes(place.host, keep(times), place.hours),
      hostBytes + size + extentBytes * kept.length,
    );
  }

  /**
   * Makes the chunk of an hour of the window by copying its pages.
   *
   * @param isSorted - whether the series must be in order of key, so that all brokers compute the same id
   * @returns undefined when it needs several chunks
   */
  piece(hour: number, isSorted: boolean): Piece | undefined {
    const pages = this.#pagesOf(hour, isSorted ? this.#sorted() : this.#extents);
    const samples = pages.reduce((sum, { page }) => sum + page.times.count, 0);
    if (pages.length === 0 || pages.length > pieceMax.series || samples > pieceMax.samples) return undefined;
    const { idHigh, idLow, joined } = chunkFromEncoded(
      pages.map(({ series, page }) => ({
        series,
        timestampsMs: page.times.timestampsMs,
        bytes: page.memory.bytes.subarray(page.start, page.end),
      })),
    );
    return { kind: "packed", timestampMs: this.#times[hour]!.blockStartMs, idHigh, idLow, bytes: joined };
  }

  /** Decodes an hour of the window. The arrays of a column are used again for the next one. */
  *columns(hour: number): Generator<SeriesColumn> {
    let values = new Float64Array(0);
    let noFlags = new Uint32Array(0);
    for (const { series, page } of this.#pagesOf(hour, this.#extents)) {
      const { count, timestampsMs } = page.times;
      if (values.length !== count) [values, noFlags] = [new Float64Array(count), new Uint32Array(count)];
      const flags = decodeColumn(page.memory, page.start, page.end, count, values, 0);
      yield { series, timestampsMs, values, flags: flags ?? noFlags };
    }
  }

  #sorted(): readonly Extent[] {
    this.#inKeyOrder ??= this.#extents.toSorted((a, b) => (isKeyBefore(a.series, b.series) ? -1 : 1));
    return this.#inKeyOrder;
  }

  #pagesOf(
    hour: number,
    extents: readonly Extent[],
  ): { readonly series: Extent["series"]; readonly page: Page }[] {
    const times = this.#times.map((block, index) => (index === hour ? block : undefined));
    const found = [];
    const pages: Page[] = [];
    for (const extent of extents) {
      if (((extent.hours >>> hour) & 1) === 0) continue;
      readPages(extent, extent.series.kind, times, pages);
      if (extent.deleted !== undefined) cutPages(pages, 0, extent.deleted);
      const page = pages.pop();
      if (page !== undefined) found.push({ series: extent.series, page });
    }
    return found;
  }
}

/** Returns the bytes of a host's extents and time sets. */
function sizeOf(extents: readonly FoundExtent[]): number {
  return extents.reduce((size, { length }) => size + length, extents[0]!.place.length);
}
