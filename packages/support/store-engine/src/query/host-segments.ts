import { encodeChunk, type Series, type SeriesColumn, type TimeRange } from "@mon/store";
import { isKeyBefore, type Piece } from "@mon/store/internal";
import { readTimes } from "../segments/segment-index.ts";
import type { Segment } from "../segments/segment-list.ts";
import { seriesOf } from "../segments/series-parts.ts";
import { blockStartsOf, hoursIn } from "../segments/visibility.ts";
import { emptyHost, type FoundHost } from "./findings.ts";
import { bytesAt, type HostInSegment } from "./found-extents.ts";
import { type FoundSeries, Search } from "./search.ts";
import { type ReadSeries, SeriesReader } from "./series-reader.ts";

/** The maximum samples and series of a piece, which keep it below the size limit of a message. */
export const pieceMax = { samples: 262_144, series: 2_048 } as const;

/** What some pinned segments have of one host in a range. It serves reads by host, and the export of partitions. */
export class HostSegments {
  /** Descriptions of unreadable data. Reads add to it. */
  readonly missing: Set<string>;
  /** The starts of the blocks that have samples, ascending. */
  readonly blockStartsMs: readonly number[];
  readonly #host: FoundHost;
  /** In order of series key. */
  readonly #series: readonly FoundSeries[];
  readonly #places: ReadonlySet<HostInSegment>;

  /** The series of the segments that were read last. A read asks for one block after another, mostly in the same segments. */
  #narrowed:
    | { readonly places: readonly HostInSegment[]; readonly series: readonly FoundSeries[] }
    | undefined;

  private constructor(search: Search, hostId: string, wants: (series: Series) => boolean) {
    this.missing = search.missing;
    this.#host = search.hosts().next().value ?? emptyHost(hostId);
    const all = search.seriesOf(this.#host);
    this.#series = all
      .map((found) => ({ found, series: seriesOf(found.shape, found.target, found.kind) }))
      .filter(({ series }) => wants(series))
      .sort((a, b) => (isKeyBefore(a.series, b.series) ? -1 : 1))
      .map(({ found }) => found);
    const places = new Set<HostInSegment>();
    for (const { extents } of all) for (const { place } of extents) places.add(place);
    this.#places = places;
    const starts = [...this.#places].flatMap(({ host, hours }) => blockStartsOf(host, hours));
    this.blockStartsMs = [...new Set(starts)].sort((a, b) => a - b);
  }

  static async find(
    segments: readonly Segment[],
    hostId: string,
    range: TimeRange,
    wants: (series: Series) => boolean = () => true,
  ): Promise<HostSegments> {
    const search = new Search({ hostIds: [hostId], range });
    await search.addSegments(segments);
    return new HostSegments(search, hostId, wants);
  }

  /** Estimates the samples of the blocks that overlap a range. */
  async estimate(range: TimeRange): Promise<number> {
    let rows = 0;
    for (const place of this.#places) {
      const { segment, host, hours } = place;
      const wanted = hours & hoursIn(host, range);
      if (wanted === 0) continue;
      const fileBlocks = await segment.file.fileBlocks([place.fileBlock]);
      const encoded = bytesAt(place, fileBlocks.get(place.fileBlock.at));
      for (const block of encoded === undefined ? [] : readTimes(host, encoded, wanted))
        rows += Math.max(0, ...(block?.sets ?? []).map(({ count }) => count));
    }
    return rows * this.#series.length;
  }

  /** Yields the series that have samples in a range, in order of key. The arrays are the caller's. */
  async *columns(range: TimeRange): AsyncGenerator<SeriesColumn & { readonly conflicts: number }> {
    const reader = new SeriesReader(range, this.missing);
    for await (const { series } of reader.read([{ host: this.#host, series: () => this.#seriesIn(range) }]))
      for (const one of series) yield ownColumn(one);
  }

  /** Yields a partition as chunks. They depend only on its folded samples, so brokers with equal samples compute equal ids. */
  async *pieces(block: TimeRange): AsyncGenerator<Piece> {
    let columns: SeriesColumn[] = [];
    let samples = 0;
    let kind: Piece["kind"] = "packed";
    const take = (): Piece => {
      const { idHigh, idLow, joined: bytes } = encodeChunk(columns);
      columns = [];
      samples = 0;
      return { kind, timestampMs: block.startMs, idHigh, idLow, bytes };
    };
    for await (const { series, timestampsMs, values, flags } of this.columns(block)) {
      for (let from = 0; from < values.length; from += pieceMax.samples) {
        if (samples >= pieceMax.samples || columns.length === pieceMax.series) {
          kind = "chunk";
          yield take();
        }
        const to = Math.min(from + pieceMax.samples, values.length);
        columns.push({
          series,
          timestampsMs: timestampsMs.subarray(from, to),
          values: values.subarray(from, to),
          flags: flags.subarray(from, to),
        });
        samples += to - from;
      }
    }
    if (columns.length > 0) yield take();
  }

  #seriesIn(range: TimeRange): readonly FoundSeries[] {
    const places = [...this.#places].filter(({ host, hours }) => (hours & hoursIn(host, range)) !== 0);
    if (places.length === this.#places.size) return this.#series;
    const known = this.#narrowed?.places;
    if (known?.length !== places.length || places.some((place, i) => place !== known[i])) {
      const series = this.#series
        .map((one) => ({ ...one, extents: one.extents.filter(({ place }) => places.includes(place)) }))
        .filter(({ extents }) => extents.length > 0);
      this.#narrowed = { places, series };
    }
    return this.#narrowed!.series;
  }
}

/** Copies the samples out of the decoded pages, which may be much longer. */
function ownColumn({
  series,
  timestampsMs,
  values,
  flags,
  conflicts,
}: ReadSeries): SeriesColumn & { conflicts: number } {
  return {
    series,
    timestampsMs: timestampsMs.slice(),
    values: values.slice(),
    flags: flags?.slice() ?? new Uint32Array(values.length),
    conflicts,
  };
}
