/**
 * Re-exports a part of `@mon/promql/windows`, which new code should import.
 *
 * @packageDocumentation
 */
export {
  aggregationFunctions,
  Cursor,
  extrapolated,
  extrapolationFactor,
  indexOfMost,
  lastValue,
  Means,
  pooledBytes,
  pooledFloats,
  type SampleRun,
  Sums,
  Window,
  type WindowFunction,
} from "@mon/promql/windows";
