/** How mon's other packages store native histograms as float series. It is not part of the API. */
export { type JoinedRun, joinParts, mixedWarning } from "./parts/join.ts";
export { splitIntoParts } from "./parts/split.ts";
