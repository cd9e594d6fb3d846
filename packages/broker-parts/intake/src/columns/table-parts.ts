import { blockStart } from "@mon/store";
import { rowBytesMaxOf } from "./row-range.ts";
import type { SampleTable } from "./sample-table.ts";

/** Tables that are submitted together. Their rows are numbered as one list of reports. */
export interface TablePart<Table extends SampleTable = SampleTable> {
  readonly tables: Table[];
  /** The number of samples in each report. */
  readonly sampleCounts: number[];
  samples: number;
}

/** The size at which the series of a table are enough. A batch must hold several rows, because only its first is validated in full. */
export const tableSeriesBytesMax = 131_072;
/** The limits of a part. `bytes` is its size as reports, into which the intake or a store may have to convert it. */
const partMax = { rows: 8_192, samples: 65_536, bytes: 8 * 1_048_576 } as const;

/** Cuts tables into parts, without changing the order of their rows. It cuts between blocks where it can. */
export function* partsOf<Table extends SampleTable>(
  tables: Iterable<Table>,
): Generator<TablePart<Table>, void, void> {
  let part: TablePart<Table> = { tables: [], sampleCounts: [], samples: 0 };
  /** The share of the part that is still free. */
  let room = 1;
  for (const table of tables) {
    const { timestampsMs, columns } = table;
    const rowBytes = rowBytesMaxOf(table);
    const rowShare = Math.max(1 / partMax.rows, columns.length / partMax.samples, rowBytes / partMax.bytes);
    // Each table also costs the validation of its series.
    const tableShare = rowBytes / (4 * tableSeriesBytesMax);
    for (let from = 0, to = 0; from < timestampsMs.length; from = to) {
      const fitting = Math.min(timestampsMs.length, from + Math.max(0, Math.floor(room / rowShare)));
      to = lastBlockBoundary(table, from, fitting);
      if (to === from && part.samples === 0) to = Math.max(fitting, from + 1);
      if (to > from) addRows(part, table, from, to);
      room -= tableShare + rowShare * (to - from);
      if (to === timestampsMs.length) break;
      yield part;
      part = { tables: [], sampleCounts: [], samples: 0 };
      room = 1;
    }
  }
  if (part.samples > 0) yield part;
}

/** Returns the last index from `from` to `to` at which the table ends or a block begins, or else `from`. */
function lastBlockBoundary({ hostId, timestampsMs }: SampleTable, from: number, to: number): number {
  if (to === timestampsMs.length || !Number.isSafeInteger(timestampsMs[to])) return to;
  const startMs = blockStart(hostId, timestampsMs[to]!);
  let boundary = to;
  while (boundary > from && timestampsMs[boundary - 1]! >= startMs) boundary--;
  return boundary;
}

function addRows(part: TablePart, table: SampleTable, from: number, to: number): void {
  const columns = table.columns.map((column) => (column.length === 1 ? column : column.subarray(from, to)));
  part.tables.push({ ...table, timestampsMs: table.timestampsMs.subarray(from, to), columns });
  for (let row = from; row < to; row++) part.sampleCounts.push(columns.length);
  part.samples += columns.length * (to - from);
}

/** Returns a key that equal timestamps of one host share. Others rarely have the same key. */
export function timestampsKey(hostId: string, timestampsMs: Float64Array): string {
  let hash = 0;
  for (let i = 0; i < timestampsMs.length; i++) hash = Math.imul(hash ^ timestampsMs[i]!, 0x9e37_79b1);
  return `${hostId} ${timestampsMs.length} ${hash}`;
}

export function areSameTimestamps(a: Float64Array, b: Float64Array): boolean {
  return Buffer.compare(bytesOf(a), bytesOf(b)) === 0;
}

function bytesOf({ buffer, byteOffset, byteLength }: Float64Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}
