import { type Outcome, type Refusal, weaker } from "../outcome.ts";
import type { Rejection } from "../reason.ts";
import { firstReportsOf, type RowRange, rangesOf, rowBytesMaxOf, singleRowsOf } from "./row-range.ts";
import type { SampleTable } from "./sample-table.ts";

export interface TableSink {
  /** Only rows before this time stay columns. */
  readonly columnsBeforeMs: number;
  /** The maximum number of samples in the reports of one batch. */
  readonly samplesMax: number;
  /**
   * Submits ranges with their first rows as reports. Never rejects.
   *
   * @returns the outcome, or the ranges that must be split into rows; in that case nothing was stored
   */
  submit(reports: readonly Uint8Array[], ranges: readonly RowRange[]): Promise<Outcome | Set<RowRange>>;
}

/** A batch is a few milliseconds of work, so that live reports never wait long behind one. */
const batchMax = { reports: 2_000, bytes: 1_048_576 } as const;

/** Submits tables in consecutive batches. In the outcome, the rows of all tables are numbered as one list of reports. */
export async function submitTables(tables: readonly SampleTable[], sink: TableSink): Promise<Outcome> {
  const total = new OutcomeSum();
  const submitAll = async (ranges: Iterable<RowRange>): Promise<void> => {
    for (const batch of batchesOf(ranges, sink.samplesMax)) {
      if (total.refusals.length > 0) {
        total.refuse(batch);
        continue;
      }
      const result = await sink.submit(firstReportsOf(batch), batch);
      if (result instanceof Set)
        await submitAll(batch.flatMap((range) => (result.has(range) ? [...singleRowsOf(range)] : range)));
      else total.add(result, batch);
    }
  };
  await submitAll(rangesOf(tables, sink.columnsBeforeMs));
  return { ...total };
}

function* batchesOf(ranges: Iterable<RowRange>, samplesMax: number): Generator<RowRange[], void, void> {
  let batch: RowRange[] = [];
  let samples = 0;
  let bytes = 0;
  for (const range of ranges) {
    const rowSamples = range.table.columns.length;
    const rowBytes = rowBytesMaxOf(range.table);
    const isFull =
      batch.length === batchMax.reports ||
      samples + rowSamples > samplesMax ||
      bytes + rowBytes > batchMax.bytes;
    if (isFull && batch.length > 0) {
      yield batch;
      batch = [];
      samples = bytes = 0;
    }
    batch.push(range);
    samples += rowSamples;
    bytes += rowBytes;
  }
  if (batch.length > 0) yield batch;
}

class OutcomeSum implements Outcome {
  reportsStored = 0;
  samplesStored = 0;
  durability: Outcome["durability"];
  copies = 0;
  readonly rejections: Rejection[] = [];
  readonly refusals: Refusal[] = [];
  retryDelayMs = 0;

  add(outcome: Outcome, ranges: readonly RowRange[]): void {
    if (outcome.durability !== undefined) {
      this.copies = this.durability === undefined ? outcome.copies : Math.min(this.copies, outcome.copies);
      this.durability = weaker(this.durability, outcome.durability);
    }
    this.reportsStored += outcome.reportsStored;
    this.samplesStored += outcome.samplesStored;
    this.retryDelayMs = Math.max(this.retryDelayMs, outcome.retryDelayMs);
    for (const { row = 0, ...rejection } of outcome.rejections) {
      const reportIndex = ranges[rejection.reportIndex]!.reportIndex + row;
      const field = rejection.field.replace(/^reports\[\d+/, `reports[${reportIndex}`);
      this.rejections.push({ ...rejection, reportIndex, field });
    }
    for (const { reportIndex, row = 0, message } of outcome.refusals)
      this.refusals.push({ reportIndex: ranges[reportIndex]!.reportIndex + row, message });
  }

  /** Refuses ranges for the reason of the first refusal, so that the sender does not wait for a timeout in each batch. */
  refuse(ranges: readonly RowRange[]): void {
    const { message } = this.refusals[0]!;
    for (const range of ranges)
      for (const { reportIndex } of singleRowsOf(range)) this.refusals.push({ reportIndex, message });
  }
}
