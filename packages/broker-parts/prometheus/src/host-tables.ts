import { Memory } from "@mon/base/internal";
import type { SampleTable } from "@mon/intake";
import { areSameTimestamps, columnRowsMin, tableSeriesBytesMax, timestampsKey } from "@mon/intake";
import { buffers } from "./buffers.ts";
import type { ProtoReader } from "./proto-reader.ts";
import { SentSample } from "./sent-sample.ts";
import type { SentSeries } from "./sent-series.ts";

/** A table that series are added to. */
interface OpenTable extends Pick<SampleTable, "hostId" | "timestampsMs"> {
  readonly series: Uint8Array[];
  readonly columns: Float64Array[];
  seriesBytes: number;
}

/** The size of a sample field with the value 0 and a timestamp of this century. */
const sampleBytesMin = 9;
/** The samples, and the bytes of series, that are gathered in one turn of the event loop. */
const gatheredMax = { samples: 262_144, seriesBytes: 524_288 } as const;
/** Receives the timestamps of the column that is being read. A longer series becomes several columns. */
const scratch = new Float64Array(16_384);

/** Gathers the series of a request that have many samples into tables, by host and timestamps. */
export class HostTables implements Disposable {
  readonly #request: Memory;
  readonly #sample: SentSample;
  #tables: OpenTable[] = [];
  readonly #byTimestamps = new Map<string, OpenTable>();
  /** The values of all columns of the request, in a pooled buffer. They are copied as words, which keeps the payload of a NaN. */
  #words: Int32Array | undefined;
  #valueCount = 0;
  #samples = 0;
  #seriesBytes = 0;

  constructor(request: Buffer) {
    this.#request = new Memory(request);
    this.#sample = new SentSample(request);
  }

  /** Whether {@link take} is due. */
  get isFull(): boolean {
    return this.#samples >= gatheredMax.samples || this.#seriesBytes >= gatheredMax.seriesBytes;
  }

  /**
   * Reads the next samples of a series as a column. It reads nothing if they are few, or if their timestamps do not ascend.
   *
   * @param seriesMax - the maximum number of series in a table
   * @returns whether it has read any
   * @throws {MalformedRequest}
   */
  add(hostId: string, series: SentSeries, fields: ProtoReader, seriesMax: number): boolean {
    const { position } = fields;
    if (fields.end - position < columnRowsMin * sampleBytesMin) return false;
    this.#words ??= new Int32Array(
      buffers.take(8 * Math.ceil(this.#request.bytes.length / sampleBytesMin)).buffer,
    );
    const rows = this.#readColumn(fields, this.#words);
    if (rows < columnRowsMin) {
      fields.position = position;
      return false;
    }
    const encoded = series.encode();
    const { length } = encoded;
    const table = this.#tableFor(hostId, scratch.subarray(0, rows), seriesMax);
    table.series.push(encoded);
    table.columns.push(new Float64Array(this.#words.buffer, 8 * this.#valueCount, rows));
    table.seriesBytes += length;
    this.#seriesBytes += length;
    this.#valueCount += rows;
    this.#samples += rows;
    return true;
  }

  /** Takes the tables that were gathered since the last call. They are valid until this object is disposed of. */
  take(): SampleTable[] {
    const tables = this.#tables;
    this.#tables = [];
    this.#byTimestamps.clear();
    this.#samples = this.#seriesBytes = 0;
    return tables.map(({ hostId, timestampsMs, series, columns }) => ({
      hostId,
      timestampsMs,
      series: Buffer.concat(series),
      columns,
    }));
  }

  [Symbol.dispose](): void {
    if (this.#words !== undefined) buffers.give(new Uint8Array(this.#words.buffer));
  }

  /** @returns the number of samples, or 0 unless their timestamps are positive and ascend */
  #readColumn(fields: ProtoReader, words: Int32Array): number {
    const sample = this.#sample;
    const { view } = this.#request;
    const rowsMax = Math.min(scratch.length, words.length / 2 - this.#valueCount);
    let rows = 0;
    for (let word = 2 * this.#valueCount, lastMs = 0; rows < rowsMax && sample.read(fields); word += 2) {
      const { timestampMs, valueAt } = sample;
      if (timestampMs <= lastMs) return 0;
      scratch[rows++] = lastMs = timestampMs;
      words[word] = valueAt < 0 ? 0 : view.getInt32(valueAt, true);
      words[word + 1] = valueAt < 0 ? 0 : view.getInt32(valueAt + 4, true);
    }
    return rows;
  }

  #tableFor(hostId: string, timestampsMs: Float64Array, seriesMax: number): OpenTable {
    const fits = (table: OpenTable | undefined): table is OpenTable =>
      table?.hostId === hostId &&
      table.columns.length < seriesMax &&
      table.seriesBytes < tableSeriesBytesMax &&
      areSameTimestamps(table.timestampsMs, timestampsMs);
    const last = this.#tables.at(-1);
    if (fits(last)) return last;
    const key = timestampsKey(hostId, timestampsMs);
    const known = this.#byTimestamps.get(key);
    if (fits(known)) return known;
    const table: OpenTable = {
      hostId,
      timestampsMs: timestampsMs.slice(),
      series: [],
      columns: [],
      seriesBytes: 0,
    };
    this.#tables.push(table);
    this.#byTimestamps.set(key, table);
    return table;
  }
}
