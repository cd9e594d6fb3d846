/** How mon's other packages store and export native histograms. It is not part of the API. */

export { observationsProblem } from "./histogram/histogram.ts";
export { histogramFromJson, histogramToJson } from "./histogram/json.ts";
export { type JoinedRun, joinParts, mixedWarning, valueCountOf } from "./parts/join.ts";
export { splitIntoParts } from "./parts/split.ts";
