/**
 * The building blocks that do I/O or read a clock, which core packages may not import. Like `@mon/base/internal`, they are for mon's other
 * packages.
 *
 * @packageDocumentation
 */

export { connectHttp2, type Http2Connection } from "./node/connect-http2.ts";
export { type Compression, decompress } from "./node/decompress.ts";
export { nextFullCollection, oldGenerationPressure, oldGenerationUse } from "./node/heap-use.ts";
export { isPoolBlocked } from "./node/is-pool-blocked.ts";
export { latestWithin } from "./node/latest-within.ts";
export { makeDirectory } from "./node/make-directory.ts";
export {
  areLongQueriesPaused,
  nextBackgroundTurn,
  nextQueryTurn,
  pauseLongQueries,
  pauseLongWork,
  registerQuery,
} from "./node/query-turns.ts";
export { replaceFile } from "./node/replace-file.ts";
export { restrictDirectory } from "./node/restrict-directory.ts";
export { syncDirectory, syncDirectorySync } from "./node/sync-directory.ts";
export { steadyClock, systemClock } from "./node/system-clock.ts";
export { isZstd } from "./node/zstd-frames.ts";
