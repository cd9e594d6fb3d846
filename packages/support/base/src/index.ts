/**
 * Small building blocks that the other packages of mon share. Nothing here does I/O or reads a clock, so core packages may
 * import it. `@mon/base/node` has the parts that do.
 *
 * @packageDocumentation
 */
export { Backoff, type BackoffOptions, backoffMs, fullJitter, type Random } from "./backoff.ts";
export { BufferPool, type BufferPoolOptions } from "./buffer-pool.ts";
export { type Clock, monotonicNow, type Timer } from "./clock.ts";
export { closestNames, editDistance } from "./closest-names.ts";
export { copyBytes, copyWords, Memory } from "./copy-bytes.ts";
export { type DurationOptions, durationUnits, formatDuration, parseDuration } from "./duration.ts";
export { freeBuffer, freeIfWhole } from "./free-buffer.ts";
export {
  FrameReader,
  type FrameReaderOptions,
  frameHeadBytes,
  grpcFrame,
  isPlainGrpc,
  type RequestHead,
  writeFrameHead,
} from "./grpc-frames.ts";
export { MessageError, type MessageErrorCode } from "./message-error.ts";
export { asNewerVersion, isNewerVersion } from "./newer-version.ts";
export { sleep } from "./sleep.ts";
export { TokenBucket } from "./token-bucket.ts";
