/**
 * What mon's packages need to handle native histograms, charts and divided queries. It is not part of the API.
 *
 * @packageDocumentation
 */

export {
  type Divide,
  type DividedSource,
  divisibleExpressions,
  joinPartResults,
  operandsOf,
  type PartResult,
  type QueryPart,
} from "./evaluate/division.ts";
export { selectionsOf } from "./evaluate/explain.ts";
export { queryPart } from "./evaluate/query.ts";
export { areEqualHistograms } from "./histogram/arithmetic.ts";
export { parseHistogram, parseHistogramSequence } from "./histogram/notation.ts";
export { copyRuns, histogramsIn, joinRuns, runBytes } from "./histogram/run.ts";
export { operatorText } from "./syntax/expression-kind.ts";
