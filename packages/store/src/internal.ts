/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */
export { type PackedRuns, packRuns, unpackRuns } from "./read/packed-runs.ts";
export { selectByTime } from "./read/select-by-host.ts";
export { instanceOf, listSubset } from "./read/series-subset.ts";
