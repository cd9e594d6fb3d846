import { freeBuffer, Memory } from "@mon/base";
import { compareSeries, tag } from "@mon/store/driver";
import type { SeriesSamples } from "../formats/series-samples.ts";
import { reportHeadBytes } from "../host-reports.ts";
import { putVarint } from "../proto-writer.ts";
import { type BufferedSeries, type ImportPart, PartWriter, partBytesMax } from "./part-writer.ts";
import { fieldsOf } from "./sample-fields.ts";
import { SeriesTimestamps, type TimestampColumn, timestampColumnOf } from "./series-timestamps.ts";

/** The samples of a series that were added in one call. */
interface SeriesEntry extends BufferedSeries {
  /** The timestamps of all entries of the same series, and the index of this entry's column among them. */
  readonly timestamps: SeriesTimestamps;
  readonly column: number;
}

/** Series of one host that have the same timestamps, as those of one scrape target do. */
interface SeriesGroup extends TimestampColumn {
  readonly hostId: string;
  readonly series: SeriesEntry[];
}

/** A part should hold several reports of the same series, because the intake checks the series only in the first. */
const reportBytesMax = partBytesMax / 8;
/** Estimated heap size of the objects for one entry, one distinct series and one group. */
const objectBytes = { entry: 100, series: 250, group: 400 } as const;
const emptyValueField = Uint8Array.of(tag.value, 0, 0, 0, 0, 0, 0, 0, 0);
const empty = new Memory(Buffer.alloc(0));

/**
 * Transposes history, which arrives series by series, into reports, which hold all series of a host at one timestamp. The more
 * series the buffer holds, the fewer and larger the reports are, and the cheaper each sample is for the store. To hold more, it
 * keeps shared timestamps only once, and a single value for a constant series.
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
    const words = new Int32Array(values.buffer, values.byteOffset, 2 * values.length);
    const stride = isConstant(words) ? 0 : 8;
    const valueBytes = new Uint8Array(values.buffer, values.byteOffset, Math.max(8, stride * values.length));
    const { name, rest } = fieldsOf(hostId, series);
    this.#reserve(2 * (name.length + rest.length + 2 * emptyValueField.length) + valueBytes.length);
    const start = this.#writeSample([name, rest]);
    const withValueStart = this.#writeSample([name, emptyValueField, rest]);
    const end = this.#written;
    this.#memory.bytes.set(valueBytes, end);
    this.#written += valueBytes.length;
    const group = this.#groupOf(hostId, timestampsMs);
    const timestamps = this.#timestampsOf(hostId + name.toString("latin1") + rest.toString("latin1"));
    const searchBytesBefore = timestamps.searchBytes;
    const column = timestamps.add(group);
    this.#otherBytes += objectBytes.entry + timestamps.searchBytes - searchBytesBefore;
    const valueOffset = end - withValueStart - rest.length - 8;
    group.series.push({
      start,
      withValueStart,
      end,
      valueOffset,
      valuesStart: end,
      stride,
      timestamps,
      column,
    });
  }

  /** Yields all samples as reports, and empties the buffer. The reports of a part are views of one pooled buffer. */
  *drain(): Generator<ImportPart, void, void> {
    let open: PartWriter | undefined;
    for (const { hostId, timestampsMs, series } of [...this.#groups.values()].flat()) {
      for (const { list, bytes } of this.#seriesLists(series)) {
        const reportBytes = reportHeadBytes + hostId.length + bytes;
        const duplicates = list.map(({ timestamps, column }) => timestamps.duplicatesOf(column));
        const withDuplicates = [...list.keys()].filter((sample) => duplicates[sample] !== undefined);
        for (let index = 0; index < timestampsMs.length; index++) {
          if (open !== undefined && !open.hasRoomFor(reportBytes)) {
            yield open;
            open = undefined;
          }
          open ??= new PartWriter(reportBytes);
          open.addReport(hostId, timestampsMs[index]!, this.#memory, list, index);
          if (withDuplicates.length > 0)
            open.markDuplicates(withDuplicates.filter((sample) => duplicates[sample]![index] === 1));
        }
      }
    }
    this.#groups.clear();
    this.#timestamps.clear();
    this.#written = this.#otherBytes = 0;
    if (open !== undefined) yield open;
  }

  [Symbol.dispose](): void {
    this.#replaceMemory(empty);
  }

  /**
   * Sorts series into canonical order, and splits them into lists that fit into a report. A duplicate of a series goes into a
   * separate report, so that the store merges the two (R4).
   */
  #seriesLists(series: SeriesEntry[]): { readonly list: SeriesEntry[]; bytes: number }[] {
    const { bytes, view } = this.#memory;
    const compare = (a: BufferedSeries, b: BufferedSeries): number =>
      compareSeries(bytes, a.start, b.start, view);
    const lists: { readonly list: SeriesEntry[]; bytes: number }[] = [];
    const openByRepeat: typeof lists = [];
    let repeat = 0;
    for (const [index, one] of series.sort(compare).entries()) {
      repeat = index > 0 && compare(series[index - 1]!, one) === 0 ? repeat + 1 : 0;
      let open = openByRepeat[repeat];
      if (open === undefined || open.bytes >= reportBytesMax) {
        open = openByRepeat[repeat] = { list: [], bytes: 0 };
        lists.push(open);
      }
      open.list.push(one);
      open.bytes += one.end - one.withValueStart;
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
    const key = `${hostId} ${timestampsMs.length} ${hashOf(timestampsMs)}`;
    const candidates = this.#groups.get(key) ?? [];
    const last = candidates.at(-1);
    if (last !== undefined && Buffer.compare(bytesOf(last.timestampsMs), bytesOf(timestampsMs)) === 0)
      return last;
    const group: SeriesGroup = { hostId, ...timestampColumnOf(timestampsMs), series: [] };
    candidates.push(group);
    this.#groups.set(key, candidates);
    this.#otherBytes += objectBytes.group + timestampsMs.byteLength;
    return group;
  }

  /**
   * Appends a sample made of the given fields.
   *
   * @returns its start offset
   */
  #writeSample(fields: readonly Uint8Array[]): number {
    const { bytes } = this.#memory;
    const start = this.#written;
    bytes[start] = tag.samples;
    let at = putVarint(
      bytes,
      start + 1,
      fields.reduce((sum, field) => sum + field.length, 0),
    );
    for (const field of fields) {
      bytes.set(field, at);
      at += field.length;
    }
    this.#written = at;
    return start;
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

function hashOf(timestampsMs: Float64Array): number {
  let hash = 0;
  for (let i = 0; i < timestampsMs.length; i++) hash = Math.imul(hash ^ timestampsMs[i]!, 0x9e37_79b1);
  return hash;
}

function bytesOf({ buffer, byteOffset, byteLength }: Float64Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}
