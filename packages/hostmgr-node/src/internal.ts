/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export {
  type HostFileProblem,
  type HostFileReading,
  hostFileProblemText,
  readHostFile,
} from "./host-file-text.ts";
export { type LoopLag, watchLoopLag } from "./loop-lag.ts";
export { readTargetSources } from "./targets/read-sources.ts";
