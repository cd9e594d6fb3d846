import type { HistogramRun } from "@mon/promql/histograms";
import { splitIntoParts } from "@mon/promql/internal";
import { checksumPart, fieldEnd, partLabel, tag, varintEnd } from "@mon/store/internal";
import { asciiText } from "../characters.ts";
import type { SampleTable } from "../columns/sample-table.ts";
import { areSameTimestamps, tableSeriesBytesMax, timestampsKey } from "../columns/table-parts.ts";
import { EncodeBuffer } from "../encode-buffer.ts";
import { textSize } from "../write-sample.ts";

/** A table that has all parts of its histograms, so that each of them is stored in one fragment. */
export interface PartTable extends SampleTable {
  /** For each column, the index of the submitted series that it belongs to. */
  readonly owners: readonly number[];
}

interface OpenTable extends Pick<SampleTable, "hostId" | "timestampsMs"> {
  readonly histograms: { readonly series: Uint8Array; readonly names: readonly string[] }[];
  readonly columns: Float64Array[];
  readonly owners: number[];
  seriesBytes: number;
}

/** The values, and the bytes of series, that are gathered in one turn of the event loop. */
const gatheredMax = { values: 262_144, seriesBytes: 524_288 } as const;
const labelNameField = Uint8Array.of(tag.labelName, partLabel.length, ...new TextEncoder().encode(partLabel));
/** The usual size of the reserved label's field. */
const labelBytes = labelNameField.length + 8;
const buffer = new EncodeBuffer();

/** Splits histograms into their parts, and gathers these into tables by host and timestamps. */
export class PartTables {
  #tables: OpenTable[] = [];
  /** The last table with these timestamps, and the checksums of each series in it or in its predecessors. */
  readonly #byTimestamps = new Map<
    string,
    { table: OpenTable; readonly checksums: Map<string, Float64Array> }
  >();
  #values = 0;
  #seriesBytes = 0;

  /** Whether {@link take} is due. */
  get isFull(): boolean {
    return this.#values >= gatheredMax.values || this.#seriesBytes >= gatheredMax.seriesBytes;
  }

  /**
   * Adds a run, unless its series was already added with the same timestamps.
   *
   * @param series - encoded as a sample without a value
   * @returns undefined if it was added, or else the timestamps at which it differs from the earlier run
   */
  add(owner: number, hostId: string, series: Uint8Array, run: HistogramRun): Float64Array | undefined {
    const { timestampsMs } = run;
    const parts = splitIntoParts(run);
    const key = timestampsKey(hostId, timestampsMs);
    let known = this.#byTimestamps.get(key);
    if (known === undefined || !areSameTimestamps(known.table.timestampsMs, timestampsMs)) {
      known = { table: this.#open(hostId, timestampsMs), checksums: new Map() };
      this.#byTimestamps.set(key, known);
    }
    const seriesKey = asciiText(series, 0, series.length);
    const [own, earlier] = [parts.get(checksumPart)!, known.checksums.get(seriesKey)];
    if (earlier !== undefined) return timestampsMs.filter((_, row) => own[row] !== earlier[row]);
    known.checksums.set(seriesKey, own);

    if (known.table.seriesBytes >= tableSeriesBytesMax) known.table = this.#open(hostId, timestampsMs);
    const { table } = known;
    const names = [...parts.keys()].sort();
    table.histograms.push({ series, names });
    for (const name of names) {
      table.columns.push(parts.get(name)!);
      table.owners.push(owner);
    }
    const bytes = names.length * (series.length + labelBytes);
    table.seriesBytes += bytes;
    this.#seriesBytes += bytes;
    this.#values += names.length * timestampsMs.length;
    return undefined;
  }

  /** Takes the tables that were gathered since the last call. */
  take(): PartTable[] {
    const tables = this.#tables;
    this.#tables = [];
    this.#byTimestamps.clear();
    this.#values = this.#seriesBytes = 0;
    return tables.map(({ hostId, timestampsMs, histograms, columns, owners }) => {
      buffer.clear();
      for (const { series, names } of histograms) writeParts(series, names);
      return { hostId, timestampsMs, series: buffer.bytes.slice(0, buffer.length), columns, owners };
    });
  }

  #open(hostId: string, timestampsMs: Float64Array): OpenTable {
    const table: OpenTable = {
      hostId,
      timestampsMs,
      histograms: [],
      columns: [],
      owners: [],
      seriesBytes: 0,
    };
    this.#tables.push(table);
    return table;
  }
}

/** Writes a series once for each part. The reserved label comes first, which is where it usually sorts. */
function writeParts(series: Uint8Array, names: readonly string[]): void {
  const start = varintEnd(series, 1);
  const metric = series.subarray(start, fieldEnd(series, start));
  const labels = series.subarray(start + metric.length);
  for (const name of names) {
    const labelSize = labelNameField.length + textSize(name.length);
    buffer.addVarint(tag.samples, metric.length + textSize(labelSize) + labels.length);
    buffer.add(metric);
    buffer.addVarint(tag.labels, labelSize);
    buffer.add(labelNameField);
    buffer.addVarint(tag.labelValue, name.length);
    buffer.addText(name);
    buffer.add(labels);
  }
}
