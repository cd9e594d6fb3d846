import { zstdCompressSync } from "node:zlib";
import { blockMs, type Kind } from "@mon/store";
import { ByteWriter, writeColumn } from "@mon/store/internal";
import { groupBitsMax, type SegmentName } from "../keys/segment-field.ts";
import { seriesListIdFrom } from "../series-lists/series-list-id.ts";
import type { Samples } from "./part-joiner.ts";
import {
  checksumOf,
  decodeTimeSet,
  otherKind,
  type Page,
  type Segment,
  sectionOf,
  seriesListBytesMax,
  type TimeSet,
} from "./sections.ts";
import type { SeriesId } from "./series-id.ts";

/** The smallest average size of a group. Redis spends about 80 bytes on a field, and a reader fetches a group for one series. */
const groupBytesMin = 768;

/** Writes one segment: its series in the order of their ids, and the pages of each in the order of time. */
export class SegmentWriter {
  readonly #originMs: number;
  readonly #entries = new ByteWriter();
  /** Each series, and where its entry ends. */
  readonly #ends: (SeriesId & { readonly end: number })[] = [];
  /** The pages of the current series. */
  readonly #pages = new ByteWriter();
  readonly #column = new ByteWriter();
  readonly #timeSets = new ByteWriter();
  readonly #numbersBySource = new WeakMap<TimeSet | Float64Array, number>();
  readonly #numbersByContent = new Map<string, number>();
  #hours = 0;
  #firstMs = Number.POSITIVE_INFINITY;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(originMs: number) {
    this.#originMs = originMs;
  }

  /** Adds a page of another segment to the current series, without decoding it. */
  copyPage({ memory, start, end, times, kind }: Page): void {
    let number = this.#numbersBySource.get(times);
    if (number === undefined) {
      const timestampsMs = new Float64Array(times.count);
      decodeTimeSet(times, timestampsMs, 0);
      number = this.#addTimeSet(timestampsMs);
      this.#numbersBySource.set(times, number);
    }
    this.#addPage(number, kind, memory.bytes.subarray(start, end));
  }

  /** Adds samples of one block to the current series. */
  encodePage({ kind, timestampsMs, values, flags }: Samples): void {
    let number = this.#numbersBySource.get(timestampsMs);
    if (number === undefined) {
      number = this.#addTimeSet(timestampsMs);
      this.#numbersBySource.set(timestampsMs, number);
    }
    this.#addPage(number, kind, this.#encode(values, flags));
  }

  /** Ends the current series. */
  endSeries({ high, low }: SeriesId): void {
    const entries = this.#entries;
    for (const word of [high, low]) for (let shift = 24; shift >= 0; shift -= 8) entries.byte(word >>> shift);
    entries.varint(this.#pages.length);
    entries.put(this.#pages.bytes.subarray(0, this.#pages.length));
    this.#pages.clear();
    this.#ends.push({ high, low, end: entries.length });
  }

  /**
   * Returns the segment, which must have a series.
   *
   * @param list - the series, each as a canonical sample of value 0
   * @throws {RangeError} when the list is too long
   */
  finish({ id, isPartial }: Pick<SegmentName, "id" | "isPartial">, list: Uint8Array): Segment {
    if (list.length > seriesListBytesMax)
      throw new RangeError(
        `expected a series list of at most ${seriesListBytesMax} bytes, got ${list.length}`,
      );
    const groups = Math.max(1, Math.min(this.#entries.length / groupBytesMin, 2 * this.#ends.length));
    const groupBits = Math.min(groupBitsMax, Math.floor(Math.log2(groups)));
    const contents = [this.#timeSets.slice(), ...this.#groups(groupBits)];
    const sealed = new Uint8Array(contents.reduce((sum, { length }) => sum + length + 4, 0));
    const view = new DataView(sealed.buffer);
    let end = 0;
    const sections = contents.map((content, section) => {
      const start = end;
      sealed.set(content, start);
      end += content.length + 4;
      view.setUint32(end - 4, checksumOf(id, section, content), true);
      return sealed.subarray(start, end);
    });
    const seriesList = new Uint8Array(zstdCompressSync(list));
    const name: SegmentName = {
      originMs: this.#originMs,
      id,
      seriesListId: seriesListIdFrom(list),
      hours: this.#hours,
      firstMs: this.#firstMs,
      lastMs: this.#lastMs,
      bytes: sealed.length + seriesList.length,
      groupBits,
      isPartial,
    };
    return { name, seriesList, sections };
  }

  *#groups(groupBits: number): Generator<Uint8Array> {
    const ends = this.#ends;
    let next = 0;
    for (let section = 1, start = 0; section <= 2 ** groupBits; section++) {
      while (next < ends.length && sectionOf({ groupBits }, ends[next]!) === section) next++;
      const end = ends[next - 1]?.end ?? 0;
      yield this.#entries.bytes.subarray(start, end);
      start = end;
    }
  }

  #addPage(timeSet: number, kind: Kind, column: Uint8Array): void {
    const pages = this.#pages;
    pages.varint(4 * timeSet + Math.min(kind, otherKind));
    if (kind >= otherKind) pages.varint(kind);
    pages.varint(column.length);
    pages.put(column);
  }

  /** Returns the number of the time set, which is written unless an equal one exists. */
  #addTimeSet(timestampsMs: Float64Array): number {
    const hour = Math.floor((timestampsMs[0]! - this.#originMs) / blockMs);
    const blockStartMs = this.#originMs + hour * blockMs;
    const offsets = timestampsMs.map((timestampMs) => timestampMs - blockStartMs);
    const column = this.#encode(offsets, undefined);
    const key = `${hour} ${offsets.length} ${Buffer.from(column).toString("latin1")}`;
    const known = this.#numbersByContent.get(key);
    if (known !== undefined) return known;
    this.#timeSets.byte(hour);
    this.#timeSets.varint(offsets.length);
    this.#timeSets.varint(column.length);
    this.#timeSets.put(column);
    this.#hours |= 1 << hour;
    this.#firstMs = Math.min(this.#firstMs, timestampsMs[0]!);
    this.#lastMs = Math.max(this.#lastMs, timestampsMs.at(-1)!);
    const number = this.#numbersByContent.size;
    this.#numbersByContent.set(key, number);
    return number;
  }

  /** The result is valid until the next call. */
  #encode(values: Float64Array, flags: Uint32Array | undefined): Uint8Array {
    this.#column.clear();
    writeColumn(this.#column, values, flags, "fast");
    return this.#column.bytes.subarray(0, this.#column.length);
  }
}
