/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export {
  type Divide,
  type DividedSource,
  joinPartResults,
  operandsOf,
  type PartResult,
  type QueryPart,
} from "./evaluate/division.ts";
export { explain, selectionsOf } from "./evaluate/explain.ts";
export { expandReplacement } from "./evaluate/label-functions.ts";
export { type QueryNotes, type QueryValue, queryPart } from "./evaluate/query.ts";
export { reachOf } from "./evaluate/reach.ts";
export { areEqualHistograms } from "./histogram/arithmetic.ts";
export { histogramQuantile } from "./histogram/estimates.ts";
export { observationsProblem } from "./histogram/histogram.ts";
export { histogramFromJson, histogramToJson } from "./histogram/json.ts";
export { formatHistogram, parseHistogram, parseHistogramSequence } from "./histogram/notation.ts";
export { copyRuns, histogramsIn, joinRuns, runBytes } from "./histogram/run.ts";
export { hostLabels, hostMatchers } from "./host-series.ts";
export { expandDurations, expandIntervals, hasVariable, type Intervals, maskIntervals } from "./intervals.ts";
export { overlap } from "./merge-series.ts";
export { type JoinedRun, joinParts, mixedWarning, valueCountOf } from "./parts/join.ts";
export { splitIntoParts } from "./parts/split.ts";
export { hostResourceGauges, mountPointLabels } from "./resources/queries.ts";
export type { SelectEstimate } from "./source.ts";
export { typeOf } from "./syntax/check-types.ts";
export type { QueryTimes } from "./syntax/duration-expression.ts";
export type { Binary, Call, Matching, TimeShift, VectorSelector } from "./syntax/expression.ts";
export { operatorText } from "./syntax/expression-kind.ts";
export {
  formatNumber,
  isLabelName,
  isUtf8Name,
  parseDuration,
  parseNumber,
  parseString,
} from "./syntax/literals.ts";
export { parseSelector } from "./syntax/parse.ts";
export {
  type Aggregation,
  aggregationFunctions,
  aggregations,
  lastValue,
  type WindowFunction,
  withResets,
} from "./window/functions.ts";
export { isStaleMarker, withoutStaleMarkers } from "./window/stale-marker.ts";
export { Sums } from "./window/sums.ts";
export { lookBackMs, type SampleRun, Window } from "./window/window.ts";
