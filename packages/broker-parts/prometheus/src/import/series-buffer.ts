import { freeBuffer, Memory } from "@mon/base/internal";
import type { SampleTable } from "@mon/intake";
import { areSameTimestamps, partsOf, type TablePart, tableSeriesBytesMax, timestampsKey } from "@mon/intake";
import { compareSeries, tag, wordsOf } from "@mon/store/internal";
import type { SeriesSamples } from "../formats/series-samples.ts";
import { putVarint } from "../proto-writer.ts";
import { fieldsOf } from "./sample-fields.ts";
import { SeriesTimestamps, type TimestampColumn, timestampColumnOf } from "./series-timestamps.ts";

/** A part with what is needed to count its samples. */
export interface ImportPart extends TablePart {
  /** The timestamp of each report. */
  readonly timestampsMs: readonly number[];
  /** The indexes of the samples that repeat the series and timestamp of another sample, by the index of their report. */
  readonly duplicates: ReadonlyMap<number, readonly number[]>;
}

/** Yields the indexes of a table's duplicate samples, row by row. It is empty if there are none. */
type TableDuplicates = Generator<number[], undefined, void>;

/** The samples of a series that were added in one call. */
interface SeriesEntry {
  /** Where the series is in the buffer, encoded as a sample without a value. */
  readonly start: number;
  readonly end: number;
  readonly valuesStart: number;
  /** It is 1 if the series has one value for all timestamps. */
  readonly valueCount: number;
  /** The timestamps of all entries of the same series, and the index of this entry's column among them. */
  readonly timestamps: SeriesTimestamps;
  readonly column: number;
}

/** Series of one host that have the same timestamps, as those of one scrape target do. */
interface SeriesGroup extends TimestampColumn {
  readonly hostId: string;
  readonly series: SeriesEntry[];
}

/** Estimated heap size of the objects for one entry, one distinct series and one group. */
const objectBytes = { entry: 100, series: 250, group: 400 } as const;
/** The tag and the length of a sample, and the padding that aligns its values. */
const entryOverheadBytes = 1 + 5 + 7;
const empty = new Memory(Buffer.alloc(0));

/**
 * Gathers history, which arrives series by series, into tables of the series that share a host and timestamps. The more series the
 * buffer holds, the fewer and larger the tables are. To hold more, it keeps a single value for a constant series.
 */
export class SeriesBuffer implements Disposable {
  /** The groups of series, keyed by host, number of samples, and a hash of the timestamps. */
  readonly #groups = new Map<string, SeriesGroup[]>();
  /** The timestamps of each series, keyed by host and encoded labels. */
  readonly #timestamps = new Map<string, SeriesTimestamps>();
  #memory = empty;
  #written = 0;
  #otherBytes = 0;

  /** The memory in use, estimated. */
  get bytes(): number {
    return this.#written + this.#otherBytes;
  }

  /** Copies a series into the buffer. `hostId` must be a valid host id. */
  add(hostId: string, series: SeriesSamples): void {
    const { timestampsMs, values } = series;
    if (values.length === 0) return;
    const valueCount = isConstant(wordsOf(values)) ? 1 : values.length;
    const fields = fieldsOf(hostId, series);
    this.#reserve(entryOverheadBytes + fields.length + 8 * valueCount);
    const { bytes } = this.#memory;
    const start = this.#written;
    bytes[start] = tag.samples;
    const end = putVarint(bytes, start + 1, fields.length) + fields.length;
    bytes.set(fields, end - fields.length);
    const valuesStart = 8 * Math.ceil(end / 8);
    bytes.set(new Uint8Array(values.buffer, values.byteOffset, 8 * valueCount), valuesStart);
    this.#written = valuesStart + 8 * valueCount;
    const group = this.#groupOf(hostId, timestampsMs);
    const timestamps = this.#timestampsOf(hostId + fields.toString("latin1"));
    const searchBytesBefore = timestamps.searchBytes;
    const column = timestamps.add(group);
    this.#otherBytes += objectBytes.entry + timestamps.searchBytes - searchBytesBefore;
    group.series.push({ start, end, valuesStart, valueCount, timestamps, column });
  }

  /** Yields all samples, and empties the buffer. The parts are views of its memory, and are valid until it is used again. */
  *drain(): Generator<ImportPart, void, void> {
    const duplicatesOf = new WeakMap<Uint8Array, TableDuplicates>();
    for (const part of partsOf(this.#tables(duplicatesOf))) {
      const timestampsMs: number[] = [];
      const duplicates = new Map<number, readonly number[]>();
      for (const table of part.tables) {
        const ofTable = duplicatesOf.get(table.series);
        for (const timestampMs of table.timestampsMs) {
          const ofRow = ofTable?.next().value;
          if (ofRow !== undefined && ofRow.length > 0) duplicates.set(timestampsMs.length, ofRow);
          timestampsMs.push(timestampMs);
        }
      }
      yield { ...part, timestampsMs, duplicates };
    }
    this.#groups.clear();
    this.#timestamps.clear();
    this.#written = this.#otherBytes = 0;
  }

  /** @param duplicatesOf - receives the duplicates of each table, keyed by its series */
  *#tables(duplicatesOf: WeakMap<Uint8Array, TableDuplicates>): Generator<SampleTable, void, void> {
    const { bytes } = this.#memory;
    for (const { hostId, timestampsMs, series: entries } of [...this.#groups.values()].flat()) {
      for (const { list } of this.#seriesLists(entries)) {
        const series = Buffer.concat(list.map(({ start, end }) => bytes.subarray(start, end)));
        const columns = list.map(
          (entry) => new Float64Array(bytes.buffer, entry.valuesStart, entry.valueCount),
        );
        duplicatesOf.set(series, duplicatesByRow(list, timestampsMs.length));
        yield { hostId, timestampsMs, series, columns };
      }
    }
  }

  [Symbol.dispose](): void {
    this.#replaceMemory(empty);
  }

  /**
   * Sorts series into canonical order, and splits them into lists that fit into a table. A duplicate of a series goes into a
   * separate table, so that the store compares the two.
   */
  #seriesLists(series: SeriesEntry[]): { readonly list: SeriesEntry[]; bytes: number }[] {
    const { bytes, view } = this.#memory;
    const compare = (a: SeriesEntry, b: SeriesEntry): number => compareSeries(bytes, a.start, b.start, view);
    const lists: { readonly list: SeriesEntry[]; bytes: number }[] = [];
    const openByRepeat: typeof lists = [];
    let repeat = 0;
    for (const [index, one] of series.sort(compare).entries()) {
      repeat = index > 0 && compare(series[index - 1]!, one) === 0 ? repeat + 1 : 0;
      let open = openByRepeat[repeat];
      if (open === undefined || open.bytes >= tableSeriesBytesMax) {
        open = openByRepeat[repeat] = { list: [], bytes: 0 };
        lists.push(open);
      }
      open.list.push(one);
      open.bytes += one.end - one.start;
    }
    return lists;
  }

  #timestampsOf(key: string): SeriesTimestamps {
    let timestamps = this.#timestamps.get(key);
    if (timestamps === undefined) {
      timestamps = new SeriesTimestamps();
      this.#timestamps.set(key, timestamps);
      this.#otherBytes += objectBytes.series + key.length;
    }
    return timestamps;
  }

  #groupOf(hostId: string, timestampsMs: Float64Array): SeriesGroup {
    const key = timestampsKey(hostId, timestampsMs);
    const candidates = this.#groups.get(key) ?? [];
    const last = candidates.at(-1);
    if (last !== undefined && areSameTimestamps(last.timestampsMs, timestampsMs)) return last;
    const group: SeriesGroup = { hostId, ...timestampColumnOf(timestampsMs), series: [] };
    candidates.push(group);
    this.#groups.set(key, candidates);
    this.#otherBytes += objectBytes.group + timestampsMs.byteLength;
    return group;
  }

  #reserve(bytes: number): void {
    const needed = this.#written + bytes;
    if (needed <= this.#memory.bytes.length) return;
    const larger = new Memory(Buffer.allocUnsafeSlow(Math.ceil(1.5 * needed)));
    larger.bytes.set(this.#memory.bytes.subarray(0, this.#written));
    this.#replaceMemory(larger);
  }

  #replaceMemory(memory: Memory): void {
    if (this.#memory !== empty) freeBuffer(this.#memory.bytes.buffer);
    this.#memory = memory;
  }
}

/** Whether all values have the same bits. @param words - two for each value */
function isConstant(words: Int32Array): boolean {
  for (let i = 2; i < words.length; i++) if (words[i] !== words[i - 2]) return false;
  return true;
}

function* duplicatesByRow(list: readonly SeriesEntry[], rows: number): TableDuplicates {
  const flags = list.map(({ timestamps, column }) => timestamps.duplicatesOf(column));
  const affected = [...list.keys()].filter((sample) => flags[sample] !== undefined);
  if (affected.length === 0) return;
  for (let row = 0; row < rows; row++) yield affected.filter((sample) => flags[sample]![row] === 1);
}
