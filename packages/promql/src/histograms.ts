/**
 * The values of native histograms, without the engine.
 *
 * @packageDocumentation
 */

export { type HistogramBucket, populatedBuckets } from "./histogram/buckets.ts";
export { histogramQuantile } from "./histogram/estimates.ts";
export {
  type BucketLayout,
  customBucketsSchema,
  type Histogram,
  type HistogramSample,
  ResetHint,
} from "./histogram/histogram.ts";
export { formatHistogram } from "./histogram/notation.ts";
export { type HistogramRun, histogramAt, histogramRuns, histogramSamples } from "./histogram/run.ts";
