import { blockMs, blockStart } from "@mon/store";
import { ascendingEnd, copySample, fieldEnd, tag, valueBytesMax, wordsOf } from "@mon/store/internal";
import type { SampleTable } from "./sample-table.ts";

/** Consecutive rows of a table that become one fragment. */
export interface RowRange {
  readonly table: SampleTable;
  readonly from: number;
  readonly to: number;
  /** The index of its first row among the rows of all submitted tables. */
  readonly reportIndex: number;
}

/** Fewer rows than this are cheaper as reports. */
export const columnRowsMin = 8;
/** Two tags, up to two bytes for the length of the host id, and the timestamp. */
const reportHeadBytes = 12;

/** Returns an upper bound on the size of one row as an encoded report. */
export function rowBytesMaxOf({ hostId, series, columns }: SampleTable): number {
  return reportHeadBytes + hostId.length + series.length + valueBytesMax * columns.length;
}

/** Splits tables into ranges that ascend within one block and end before `beforeMs`. Every other row is a range of its own. */
export function* rangesOf(tables: readonly SampleTable[], beforeMs: number): Generator<RowRange, void, void> {
  let reportIndex = 0;
  for (const table of tables) {
    const { hostId, timestampsMs } = table;
    for (let from = 0, to = 0; from < timestampsMs.length; from = to) {
      const firstMs = timestampsMs[from]!;
      const isOld = firstMs < beforeMs && Number.isSafeInteger(firstMs);
      to = isOld
        ? ascendingEnd(timestampsMs, from, Math.min(beforeMs, blockStart(hostId, firstMs) + blockMs))
        : from + 1;
      const range = { table, from, to, reportIndex };
      if (to - from >= columnRowsMin) yield range;
      else yield* singleRowsOf(range);
      reportIndex += to - from;
    }
  }
}

export function* singleRowsOf({ table, from, to, reportIndex }: RowRange): Generator<RowRange, void, void> {
  for (let row = from; row < to; row++)
    yield { table, from: row, to: row + 1, reportIndex: reportIndex + row - from };
}

/** Encodes the first row of each range as a report. */
export function firstReportsOf(ranges: readonly RowRange[]): Uint8Array[] {
  const bytes = new Uint8Array(ranges.reduce((sum, { table }) => sum + rowBytesMaxOf(table), 0));
  const view = new DataView(bytes.buffer);
  let columns: readonly Int32Array[] = [];
  let at = 0;
  return ranges.map(({ table, from }, index) => {
    const { hostId, timestampsMs, series } = table;
    if (index === 0 || table !== ranges[index - 1]!.table) columns = table.columns.map(wordsOf);
    const start = at;
    at = putReportHead(view, at, hostId, timestampsMs[from]!);
    for (let i = 0, sample = 0; i < columns.length; i++, sample = fieldEnd(series, sample)) {
      const words = columns[i]!;
      const word = words.length === 2 ? 0 : 2 * from;
      at = copySample(series, sample, bytes, at, words[word]!, words[word + 1]!);
    }
    return bytes.subarray(start, at);
  });
}

/** The timestamp is signed, so that a rejection names the time that was read. @returns where the samples begin */
function putReportHead(view: DataView, start: number, hostId: string, timestampMs: number): number {
  let at = start;
  view.setUint8(at++, tag.hostId);
  if (hostId.length >= 0x80) view.setUint8(at++, hostId.length | 0x80);
  view.setUint8(at++, hostId.length >>> 7 || hostId.length);
  for (let i = 0; i < hostId.length; i++) view.setUint8(at++, hostId.charCodeAt(i));
  view.setUint8(at++, tag.timestampMs);
  view.setInt32(at, timestampMs, true);
  view.setInt32(at + 4, Math.floor(timestampMs / 2 ** 32), true);
  return at + 8;
}
