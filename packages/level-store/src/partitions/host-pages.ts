import { type SeriesColumn, seriesKey } from "@mon/store";
import { chunkFromEncoded, type Piece } from "@mon/store/driver";
import { pieceMax } from "../query/host-segments.ts";
import { Search } from "../query/search.ts";
import { checksumBytes, rangeOfWindow } from "../segments/format.ts";
import {
  type BlockTimes,
  decodePage,
  type Encoded,
  memoryOf,
  type Page,
  readPages,
} from "../segments/page.ts";
import { extentIn } from "../segments/segment-file.ts";
import { readTimes } from "../segments/segment-index.ts";
import type { Segment } from "../segments/segment-list.ts";
import { seriesOf } from "../segments/series-parts.ts";

/** A host that takes more memory than this is read partition by partition instead. */
const memoryBytesMax = 6 * 1024 * 1024;
/** The approximate memory of an extent, beyond its bytes. */
const extentBytes = 250;

interface Extent extends Encoded {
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
  /** In order of series key. */
  readonly #extents: readonly Extent[];
  /** By hour of the window. */
  readonly #times: readonly (BlockTimes | undefined)[];

  private constructor(extents: readonly Extent[], times: readonly (BlockTimes | undefined)[], bytes: number) {
    this.#extents = extents;
    this.#times = times;
    this.memoryBytes = bytes;
  }

  /** @returns undefined when the host is too large, or some of it cannot be read */
  static async load(segment: Segment, hostId: string): Promise<HostPages | undefined> {
    const search = new Search({ hostIds: [hostId], range: rangeOfWindow(segment.info) });
    await search.addSegments([segment]);
    const [found] = search.hosts();
    if (found === undefined || search.missing.size > 0) return undefined;
    const { directory, host, hours } = found.extents[0]!.place;
    let size = directory.times.lengths[host.index]!;
    for (const { group, index } of found.extents) size += group.layout.lengths[index]!;
    const memoryBytes = size + extentBytes * found.extents.length;
    if (memoryBytes > memoryBytesMax) return undefined;

    const spans = found.extents.map(({ group, index }) => group.layout.blockOf(index));
    const blocks = await segment.file.readSpans([...new Set(spans), directory.times.blockOf(host.index)]);
    // The blocks have the extents of other hosts too, so they are not kept.
    const memory = memoryOf(new Uint8Array(size + checksumBytes));
    let end = 0;
    const keep = (source: Encoded): Encoded => {
      const start = end;
      memory.bytes.set(source.memory.bytes.subarray(source.start, source.end), start);
      end += source.end - source.start;
      return { memory, start, end };
    };
    const times = extentIn(blocks, directory.times, host.index);
    if (times === undefined) return undefined;
    const keyed: (readonly [string, Extent])[] = [];
    for (const { shape, target, extents } of search.seriesOf(found)) {
      for (const { group, index } of extents) {
        const source = extentIn(blocks, group.layout, index);
        if (source === undefined) return undefined;
        // Only kinds are stored there.
        const series = seriesOf(shape, target, group.kinds[index] as Extent["series"]["kind"]);
        keyed.push([seriesKey(series), { ...keep(source), series, hours: group.hours[index]! }]);
      }
    }
    const extents = keyed.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, extent]) => extent);
    return new HostPages(extents, readTimes(host, keep(times), hours), memoryBytes);
  }

  /** Makes the chunk of an hour of the window by copying its pages. @returns undefined when it needs several chunks */
  piece(hour: number): Piece | undefined {
    const pages = this.#pagesOf(hour);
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

  /** Decodes an hour of the window. */
  *columns(hour: number): Generator<SeriesColumn> {
    let noFlags = new Uint32Array(0);
    for (const { series, page } of this.#pagesOf(hour)) {
      const { timestampsMs, values, flags } = decodePage(page);
      if (noFlags.length !== values.length) noFlags = new Uint32Array(values.length);
      yield { series, timestampsMs, values, flags: flags ?? noFlags };
    }
  }

  #pagesOf(hour: number): { readonly series: Extent["series"]; readonly page: Page }[] {
    const times = this.#times.map((block, index) => (index === hour ? block : undefined));
    const found = [];
    const pages: Page[] = [];
    for (const extent of this.#extents) {
      if (((extent.hours >>> hour) & 1) === 0) continue;
      readPages(extent, extent.series.kind, times, pages);
      const page = pages.pop();
      if (page !== undefined) found.push({ series: extent.series, page });
    }
    return found;
  }
}
