/**
 * Windows over the samples of a series, and their functions. PromQL and the broker's range queries both evaluate with these, so that
 * they give the same values.
 *
 * @packageDocumentation
 */
export { pooledBytes, pooledFloats } from "./window/array-pool.ts";
export { Cursor } from "./window/cursor.ts";
export {
  type Aggregation,
  aggregationFunctions,
  aggregations,
  extrapolated,
  extrapolationFactor,
  indexOfMost,
  lastValue,
  type WindowFunction,
  withResets,
} from "./window/functions.ts";
export { isStaleMarker, withoutStaleMarkers } from "./window/stale-marker.ts";
export { Means, Sums } from "./window/sums.ts";
export { lookBackMs, type SampleRun, Window } from "./window/window.ts";
