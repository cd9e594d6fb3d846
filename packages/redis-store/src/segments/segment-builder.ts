import { type SeriesColumn, StoreError } from "@mon/store";
import type { SegmentName } from "../keys/segment-field.ts";
import { PartJoiner, type SeriesParts, samplesOfColumn } from "./part-joiner.ts";
import { openSection, openSeriesList, type Page, readPages, readTimeSets, type Segment } from "./sections.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { compareIds, encodeSeries, keyOfId, type ListedSeries, listedSeries } from "./series-id.ts";
import { columnsOfRows, isIntactRow, type ValueRow } from "./value-rows.ts";

interface Entry extends SeriesParts {
  series: ListedSeries;
}

/**
 * Gathers samples of one host and day, and makes a segment of them. A page that is the only part of its series and block is
 * copied; other parts are folded (R4) and encoded. All methods throw a `StoreError` when their input is damaged.
 */
export class SegmentBuilder {
  readonly #originMs: number;
  /** By id, in the order in which the series came. That order is nearly sorted by name, so the list compresses well. */
  readonly #entries = new Map<string, Entry>();
  readonly #seriesListIds = new Set<string>();
  /** The block of all samples that were not added as segments. */
  readonly #blockStartMs: number | undefined;

  constructor(originMs: number, blockStartMs?: number) {
    this.#originMs = originMs;
    this.#blockStartMs = blockStartMs;
  }

  /** Adds some hours of a segment. Segments are best added in the order of time. */
  addSegment({ name, seriesList, sections }: Segment, hours: number): void {
    if (!this.#seriesListIds.has(name.seriesListId))
      for (const series of listedSeries(openSeriesList(name, seriesList))) this.#entryOf(series);
    this.#seriesListIds.add(name.seriesListId);
    const timeSets = readTimeSets(name, openSection(name, 0, sections[0]!), hours);
    const pagesOf = (high: number, low: number): Page[] => {
      const entry = this.#entries.get(keyOfId({ high, low }));
      if (entry === undefined) throw new StoreError("STORE_CORRUPT", "a series is not in the segment's list");
      return entry.pages;
    };
    for (let section = 1; section < sections.length; section++)
      readPages(openSection(name, section, sections[section]!), timeSets, pagesOf);
  }

  /** Adds fragments that are stored by their values alone. @param rows - sorted by timestamp */
  addRows(seriesList: Uint8Array, rows: readonly ValueRow[]): void {
    const listed = listedSeries(seriesList);
    const damaged = rows.find(({ bytes }) => !isIntactRow(bytes, listed.length));
    if (damaged !== undefined)
      throw new StoreError(
        "STORE_CORRUPT",
        `the values at ${damaged.timestampMs} do not fit their series list`,
      );
    const entries = listed.map((series) => this.#entryOf(series));
    for (const { timestampsMs, columns } of columnsOfRows(rows, listed.length, [...listed.keys()])) {
      for (const [place, values] of columns.entries())
        entries[place]!.decoded.push({ kind: listed[place]!.kind, timestampsMs, values, flags: undefined });
    }
  }

  addColumn(column: SeriesColumn): void {
    const [series] = listedSeries(encodeSeries(column.series));
    this.#entryOf(series!).decoded.push(samplesOfColumn(column));
  }

  /** Returns undefined if there are no samples. @throws {RangeError} when the names of the series are too long */
  build(name: Pick<SegmentName, "id" | "isPartial">): Segment | undefined {
    const entries = [...this.#entries.values()].filter(
      ({ pages, decoded }) => pages.length + decoded.length > 0,
    );
    if (entries.length === 0) return undefined;
    const writer = new SegmentWriter(this.#originMs);
    const joiner = new PartJoiner();
    for (const entry of entries.toSorted((a, b) => compareIds(a.series, b.series))) {
      for (const parts of this.#partsByBlock(entry)) {
        if (parts.decoded.length === 0 && parts.pages.length === 1) writer.copyPage(parts.pages[0]!);
        else writer.encodePage(joiner.join(parts));
      }
      writer.endSeries(entry.series);
    }
    return writer.finish(name, Buffer.concat(entries.map(({ series }) => series.bytes)));
  }

  #partsByBlock({ pages, decoded }: SeriesParts): SeriesParts[] {
    const blocks = new Map<number | undefined, SeriesParts>();
    if (decoded.length > 0) blocks.set(this.#blockStartMs, { pages: [], decoded });
    for (const page of pages) {
      const parts = blocks.get(page.times.blockStartMs);
      if (parts === undefined) blocks.set(page.times.blockStartMs, { pages: [page], decoded: [] });
      else parts.pages.push(page);
    }
    return [...blocks].sort(([a], [b]) => a! - b!).map(([, parts]) => parts);
  }

  #entryOf(series: ListedSeries): Entry {
    const key = keyOfId(series);
    let entry = this.#entries.get(key);
    if (entry === undefined) {
      entry = { series, pages: [], decoded: [] };
      this.#entries.set(key, entry);
    } else if (series.kind < entry.series.kind) entry.series = series;
    return entry;
  }
}
