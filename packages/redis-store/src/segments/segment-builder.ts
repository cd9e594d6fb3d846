import { blockMs, type SeriesColumn, StoreError, type TimeRange } from "@mon/store";
import { cutSamples } from "@mon/store/internal";
import type { SegmentName } from "../keys/segment-field.ts";
import { decodePage, PartJoiner, type SeriesParts, samplesOfColumn } from "./part-joiner.ts";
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
  /** The series by id, in insertion order. That order is nearly sorted by name, so the series list compresses well. */
  readonly #entries = new Map<string, Entry>();
  readonly #seriesListIds = new Set<string>();

  constructor(originMs: number) {
    this.#originMs = originMs;
  }

  /** Adds the hours of a segment that the bit mask `hours` selects. Adding segments in time order is fastest. */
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

  /**
   * Adds values-only fragments.
   *
   * @param rows - sorted by timestamp
   */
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

  /** Removes a time range from the pages of the given series (see `keyOfId`). Returns whether any sample was removed. */
  cut(seriesIds: readonly string[], range: TimeRange): boolean {
    let isCut = false;
    for (const entry of seriesIds.flatMap((id) => this.#entries.get(id) ?? [])) {
      for (const page of entry.pages.splice(0)) {
        const samples = decodePage(page);
        const rest = cutSamples(samples, range);
        isCut ||= rest !== samples;
        if (rest === samples) entry.pages.push(page);
        else if (rest.values.length > 0) entry.decoded.push(rest);
      }
    }
    return isCut;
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
    const blocks = new Map<number, SeriesParts>();
    const partsAt = (timestampMs: number): SeriesParts => {
      const hour = Math.floor((timestampMs - this.#originMs) / blockMs);
      let parts = blocks.get(hour);
      if (parts === undefined) {
        parts = { pages: [], decoded: [] };
        blocks.set(hour, parts);
      }
      return parts;
    };
    for (const samples of decoded) partsAt(samples.timestampsMs[0]!).decoded.push(samples);
    for (const page of pages) partsAt(page.times.blockStartMs).pages.push(page);
    return [...blocks].sort(([a], [b]) => a - b).map(([, parts]) => parts);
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
