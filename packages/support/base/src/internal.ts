/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { connectHttp2, type Http2Connection } from "./node/connect-http2.ts";
export { type Compression, decompress } from "./node/decompress.ts";
export { isPoolBlocked } from "./node/is-pool-blocked.ts";
export { latestWithin } from "./node/latest-within.ts";
export { makeDirectory } from "./node/make-directory.ts";
export { nextBackgroundTurn, nextQueryTurn, registerQuery } from "./node/query-turns.ts";
export { replaceFile } from "./node/replace-file.ts";
export { restrictDirectory } from "./node/restrict-directory.ts";
export { isZstd } from "./node/zstd-frames.ts";
