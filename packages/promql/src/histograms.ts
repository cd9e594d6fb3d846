/**
 * The values of native histograms, without the engine.
 *
 * @packageDocumentation
 */

export { type HistogramBucket, populatedBuckets } from "./histogram/buckets.ts";
export {
  type BucketLayout,
  customBucketsSchema,
  type Histogram,
  type HistogramSample,
  ResetHint,
} from "./histogram/histogram.ts";
export { type HistogramRun, histogramAt, histogramRuns, histogramSamples } from "./histogram/run.ts";
