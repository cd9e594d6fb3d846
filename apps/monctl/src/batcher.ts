import { toBinary } from "@bufbuild/protobuf";
import { type Report, ReportSchema } from "@mon/proto";

/** A report and its position in the input, such as `line 3`. */
export interface PlacedReport {
  place: string;
  report: Report;
}

/** The limits of a batch. A single report that exceeds them is sent alone, so that the broker's error identifies it. */
export const batchLimits: { readonly reports: number; readonly samples: number; readonly bytes: number } =
  Object.freeze({
    reports: 500,
    samples: 10_000,
    bytes: 3_500_000,
  });

/** Groups reports, in order, into batches within {@link batchLimits}. It buffers one batch at a time. */
export class Batcher {
  #batch: PlacedReport[] = [];
  #samples = 0;
  #bytes = 0;

  /** Adds a report. If it does not fit into the current batch, returns that batch and starts a new one with the report. */
  add(placed: PlacedReport): PlacedReport[] | undefined {
    const samples = placed.report.samples.length;
    // The tag and the length of a report in its batch take at most six bytes.
    const bytes = toBinary(ReportSchema, placed.report).length + 6;
    const full =
      this.#batch.length === batchLimits.reports ||
      this.#samples + samples > batchLimits.samples ||
      this.#bytes + bytes > batchLimits.bytes;
    const before = full && this.#batch.length > 0 ? this.take() : undefined;
    this.#batch.push(placed);
    this.#samples += samples;
    this.#bytes += bytes;
    return before;
  }

  /** Returns the current batch, which may be empty, and starts a new one. */
  take(): PlacedReport[] {
    const batch = this.#batch;
    this.#batch = [];
    this.#samples = 0;
    this.#bytes = 0;
    return batch;
  }
}
