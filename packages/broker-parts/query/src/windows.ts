/**
 * Windows over the samples of a series, and their functions. Range queries and `@mon/promql` both evaluate with these, so that
 * they give the same values.
 *
 * @packageDocumentation
 */
export { pooledBytes, pooledFloats } from "./window/array-pool.ts";
export { Cursor } from "./window/cursor.ts";
export {
  aggregationFunctions,
  extrapolated,
  extrapolationFactor,
  indexOfMost,
  lastValue,
  type WindowFunction,
} from "./window/functions.ts";
export { Means, Sums } from "./window/sums.ts";
export { type SampleRun, Window } from "./window/window.ts";
