/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export {
  formatHostAndPort,
  type HostAndPort,
  hostAndPortPattern,
  hostIdFromAddress,
  isHostName,
  isLocalAddress,
  parseHostAndPort,
  withLocalHost,
} from "./address.ts";
export { Backoff, backoffMs, fullJitter, type Random } from "./backoff.ts";
export { BufferPool } from "./buffer-pool.ts";
export { type Clock, monotonicNow, type Timer } from "./clock.ts";
export { closestNames, editDistance } from "./closest-names.ts";
export { copyBytes, copyWords, Memory } from "./copy-bytes.ts";
export { durationUnits, formatDuration, parseDuration } from "./duration.ts";
export { type MetricFamily, type PrintedSample, parseSeries, splitSample, TextFormat } from "./exposition.ts";
export { freeBuffer, freeIfWhole } from "./free-buffer.ts";
export {
  FrameReader,
  type FrameReaderOptions,
  frameHeadBytes,
  grpcFrame,
  isPlainGrpc,
  writeFrameHead,
} from "./grpc-frames.ts";
export { InvalidInputError, isInvalidDocument } from "./invalid-input.ts";
export { MessageError, type MessageErrorCode } from "./message-error.ts";
export { asNewerVersion, isNewerVersion } from "./newer-version.ts";
export { assertOptionNames } from "./option-names.ts";
export { SequentialMap } from "./sequential-map.ts";
export { sleep } from "./sleep.ts";
export { decompress, decompressedSize } from "./snappy.ts";
export { TokenBucket } from "./token-bucket.ts";
