import { type HistogramSample, histogramRuns } from "@mon/promql/histograms";
import { fieldEnd, varintEnd } from "@mon/store/internal";
import { quotable } from "../check-sample.ts";
import type { SampleTable } from "../columns/sample-table.ts";
import { partsOf } from "../columns/table-parts.ts";
import type { Outcome } from "../outcome.ts";
import { PlainSampleWriter } from "../plain-samples.ts";
import { checkHistogram, withSupportedSchema } from "./check-histogram.ts";
import type {
  HistogramFault,
  HistogramOutcome,
  HistogramRejection,
  HistogramSeries,
} from "./histogram-series.ts";
import { type PartTable, PartTables } from "./part-tables.ts";

export interface HistogramSink {
  readonly bucketsMax: number;
  /** Submits tables whose series have the reserved label. Never rejects. */
  submit(tables: readonly SampleTable[]): Promise<Outcome>;
}

const duplicate: HistogramFault = {
  reason: "duplicate_series",
  message: "two different histograms have the same labels and timestamp",
};
/** A longer series is converted in several steps. */
const samplesAtOnce = 2_048;
const plainWriter = new PlainSampleWriter();

/** Validates histograms, and submits their parts in consecutive batches. It stops at the first refusal. */
export async function submitHistograms(
  all: readonly HistogramSeries[],
  sink: HistogramSink,
): Promise<HistogramOutcome> {
  const submission = new HistogramSubmission(all, sink);
  for (const gathered of submission.tables()) {
    for (const { tables } of partsOf(gathered)) {
      const outcome = await sink.submit(tables);
      const [refusal] = outcome.refusals;
      if (refusal !== undefined) return { ...submission.outcome, refusal: refusal.message };
      submission.count(tables, outcome);
    }
  }
  return submission.outcome;
}

class HistogramSubmission {
  readonly outcome: { stored: number; readonly rejections: HistogramRejection[] } = {
    stored: 0,
    rejections: [],
  };
  readonly #all: readonly (HistogramSeries & { readonly series: Uint8Array })[];
  readonly #sink: HistogramSink;

  constructor(all: readonly HistogramSeries[], sink: HistogramSink) {
    this.#all = all.map(({ hostId, series, samples }) => ({
      hostId,
      series: series instanceof Uint8Array ? series : plainWriter.write([{ ...series, value: 0 }]).slice(),
      samples,
    }));
    this.#sink = sink;
  }

  /** Yields the valid histograms as tables of their parts, a bounded amount at a time. */
  *tables(): Generator<PartTable[], void, void> {
    const tables = new PartTables();
    for (const [index, { hostId, series, samples }] of this.#all.entries()) {
      for (let start = 0; start < samples.length; start += samplesAtOnce) {
        for (const run of histogramRuns(this.#valid(index, start))) {
          const differingMs = tables.add(index, hostId, series, run);
          if (tables.isFull) yield tables.take();
          if (differingMs === undefined) continue;
          for (const timestampMs of differingMs) this.#reject(index, timestampMs, duplicate);
          this.outcome.stored += run.timestampsMs.length - differingMs.length;
        }
      }
    }
    yield tables.take();
  }

  /** Counts each histogram of some tables once. Its parts have the same host, timestamp and labels, so they share one outcome. */
  count(tables: readonly PartTable[], { rejections }: Outcome): void {
    const byRow = Map.groupBy(rejections, ({ reportIndex }) => reportIndex);
    let row = 0;
    for (const { timestampsMs, owners } of tables) {
      const distinct = new Set(owners);
      for (const timestampMs of timestampsMs) {
        const faults = new Map<number, HistogramFault>();
        for (const rejection of byRow.get(row++) ?? []) {
          const { sampleIndex } = rejection;
          for (const owner of sampleIndex === undefined ? distinct : [owners[sampleIndex]!])
            faults.set(owner, rejection);
        }
        for (const [owner, fault] of faults) this.#reject(owner, timestampMs, fault);
        this.outcome.stored += distinct.size - faults.size;
      }
    }
  }

  #valid(index: number, start: number): HistogramSample[] {
    const { series, samples } = this.#all[index]!;
    const { bucketsMax } = this.#sink;
    const valid: HistogramSample[] = [];
    for (const sample of samples.slice(start, start + samplesAtOnce)) {
      const { timestampMs } = sample;
      if ("fault" in sample) {
        this.#reject(index, timestampMs, sample.fault);
        continue;
      }
      const histogram = withSupportedSchema(sample.histogram);
      const fault = checkHistogram(histogram, bucketsMax, series.length);
      if (fault === undefined) valid.push({ timestampMs, histogram });
      else this.#reject(index, timestampMs, fault);
    }
    return valid;
  }

  #reject(seriesIndex: number, timestampMs: number, { reason, message }: HistogramFault): void {
    const { hostId, series } = this.#all[seriesIndex]!;
    const nameField = varintEnd(series, 1);
    const name = quotable(series, varintEnd(series, nameField + 1), fieldEnd(series, nameField));
    this.outcome.rejections.push({ seriesIndex, timestampMs, hostId, name, reason, message });
  }
}
