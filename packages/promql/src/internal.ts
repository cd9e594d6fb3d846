/**
 * What mon's packages need to handle native histograms and charts. It is not part of the API.
 *
 * @packageDocumentation
 */
export { selectionsOf } from "./evaluate/explain.ts";
export { areEqualHistograms } from "./histogram/arithmetic.ts";
export { parseHistogram, parseHistogramSequence } from "./histogram/notation.ts";
export { copyRuns, histogramsIn, joinRuns, runBytes } from "./histogram/run.ts";
export { operatorText } from "./syntax/expression-kind.ts";
