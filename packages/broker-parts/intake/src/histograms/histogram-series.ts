import type { HistogramSample } from "@mon/promql/histograms";
import type { PlainSample } from "../plain-report.ts";
import type { Reason } from "../reason.ts";

/** Why a native histogram will never be accepted. */
export interface HistogramFault {
  readonly reason: Reason | "native_histogram" | "histogram_invalid" | "too_many_buckets";
  readonly message: string;
}

/** A histogram, or the fault that kept its protocol from decoding it. */
export type SentHistogram =
  | HistogramSample
  | { readonly timestampMs: number; readonly fault: HistogramFault };

/** Native histograms of one series. A stale marker that ends them is submitted as a float sample. */
export interface HistogramSeries {
  /** ASCII, and at most 128 characters. */
  readonly hostId: string;
  /** As bytes, it is one sample of `SampleTable.series`. */
  readonly series: Uint8Array | Pick<PlainSample, "name" | "labels">;
  /** In any order, but ascending timestamps are stored faster. */
  readonly samples: readonly SentHistogram[];
}

/** A histogram of which nothing was stored. */
export interface HistogramRejection extends HistogramFault {
  /** The index of its series in the submitted list. */
  readonly seriesIndex: number;
  readonly timestampMs: number;
  readonly hostId: string;
  /** The metric name as sent, truncated to 128 characters. */
  readonly name: string;
}

/** The result of submitting histograms. Without a refusal, each of them is either stored or rejected. */
export interface HistogramOutcome {
  readonly stored: number;
  readonly rejections: readonly HistogramRejection[];
  /** Why the others could not be stored now. The sender may repeat all of them. */
  readonly refusal?: string;
}
