/** Decodes what the old packed layout stores. docs/formats/redis-old.md describes the bytes. */
import { Chunk, type Fragment, type Series, type SeriesColumn, StoreError, seriesKey } from "@mon/store";
import { ColumnBuilder, decodeColumn, mergeColumns } from "@mon/store/internal";
import {
  decodeTimeSet,
  openSection,
  openSeriesList,
  type Page,
  readPages,
  readTimeSets,
  type Segment,
} from "./sections.ts";
import { decodeSeries, keyOfId, listedSeries } from "./series-id.ts";

/** The samples of some series of one host. A column is decoded each time that it is needed, because all of them may not fit in memory. */
export class OldColumns {
  /** Describes what cannot be read. Decoding may add to it. */
  readonly damage: Set<string> = new Set();
  readonly #parts = new Map<string, (() => SeriesColumn)[]>();

  /** The keys of the series. */
  get keys(): string[] {
    return [...this.#parts.keys()];
  }

  /** Returns the folded samples of a series, or undefined if none can be read. */
  columnOf(key: string): SeriesColumn | undefined {
    const parts = (this.#parts.get(key) ?? []).flatMap((decode) => this.#attempt(decode) ?? []);
    return parts.length <= 1 ? parts[0] : mergeColumns(parts).column;
  }

  addFragments(fragments: readonly Pick<Fragment, "timestampMs" | "bytes">[]): void {
    const builder = new ColumnBuilder(() => true);
    for (const { timestampMs, bytes } of fragments.toSorted((a, b) => a.timestampMs - b.timestampMs))
      this.#attempt(() => builder.add(timestampMs, bytes));
    for (const column of builder.take()) this.#add(column.series, () => column);
  }

  /** Parses the header of a chunk, or returns undefined if it is damaged. @param columns - is filled before a column is decoded */
  addChunk(header: Uint8Array, columns: ReadonlyMap<number, Uint8Array>): Chunk | undefined {
    const chunk = this.#attempt(() => Chunk.of(header, (index) => columns.get(index) ?? new Uint8Array()));
    for (const [index, series] of chunk?.series.entries() ?? [])
      this.#add(series, () => chunk!.column(index));
    return chunk;
  }

  addSegment({ name, seriesList, sections }: Segment): void {
    const listed = this.#attempt(() => listedSeries(openSeriesList(name, seriesList)));
    const timeSets = this.#attempt(() => readTimeSets(name, openSection(name, 0, sections[0]!), name.hours));
    if (listed === undefined || timeSets === undefined) return;
    const pages = new Map(listed.map((series): [string, Page[]] => [keyOfId(series), []]));
    for (let section = 1; section < sections.length; section++)
      this.#attempt(() =>
        readPages(openSection(name, section, sections[section]!), timeSets, (high, low) =>
          pages.get(keyOfId({ high, low })),
        ),
      );
    for (const one of listed) {
      const series = decodeSeries(one.bytes);
      for (const page of pages.get(keyOfId(one))!) this.#add(series, () => columnOfPage(series, page));
    }
  }

  #add(series: Series, decode: () => SeriesColumn): void {
    const key = seriesKey(series);
    const known = this.#parts.get(key);
    if (known === undefined) this.#parts.set(key, [decode]);
    else known.push(decode);
  }

  #attempt<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      this.damage.add(error.message);
      return undefined;
    }
  }
}

function columnOfPage(series: Series, { times, kind, memory, start, end }: Page): SeriesColumn {
  const timestampsMs = new Float64Array(times.count);
  const values = new Float64Array(times.count);
  decodeTimeSet(times, timestampsMs, 0);
  const flags = decodeColumn(memory, start, end, times.count, values, 0) ?? new Uint32Array(times.count);
  return { series: kind === series.kind ? series : { ...series, kind }, timestampsMs, values, flags };
}
