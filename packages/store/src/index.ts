/**
 * The contract of a time series store ({@link MetricStore}), its samples and fragments, chunks, matchers, and a store in memory.
 * `@mon/store/conformance` has the suite that each store must pass.
 *
 * @packageDocumentation
 */

export { Chunk } from "./chunk/chunk.ts";
export type { EncodeChunkOptions, EncodedChunk } from "./chunk/encode-chunk.ts";
export { encodeChunk } from "./chunk/encode-chunk.ts";
export { StoreError, type StoreErrorCode } from "./errors.ts";
export { blockMs, blockStart } from "./fragment/block.ts";
export { FoldedSum } from "./fragment/folded-sum.ts";
export { type Fragment, fragmentFromSamples, fragmentId, type SampleInput } from "./fragment/fragment.ts";
export type { Piece, PieceName } from "./fragment/piece.ts";
export type { Loss } from "./loss/loss.ts";
export { type CompiledMatchers, compileMatchers, type Matcher } from "./matcher/matcher.ts";
export { MemoryStore, type MemoryStoreOptions } from "./memory-store.ts";
export type { SeriesColumn, SeriesRun } from "./read/columns.ts";
export type { ChecksumRequest } from "./read/host-share.ts";
export type { MemoryAccount } from "./read/memory-account.ts";
export type { ReducedBlock, Reduction } from "./read/reduction.ts";
export { selectSamples } from "./read/select-by-host.ts";
export { decodeSamples } from "./sample/decode-samples.ts";
export { compareSamples } from "./sample/fold.ts";
export { Kind, type Label, type Sample, type Series, seriesKey } from "./sample/sample.ts";
export type { TimeRange } from "./sample/time-range.ts";
export type {
  ColumnSlice,
  Deletion,
  Durability,
  ExportedChunk,
  HostEntry,
  HostLatest,
  HostRuns,
  HostSeries,
  HostsRequest,
  HostUsage,
  ImportReceipt,
  LabelCounts,
  MetricEntry,
  MetricStore,
  PackResult,
  Partition,
  ReadRequest,
  SampleSelector,
  SeriesSelector,
  SeriesTarget,
  StoreLimits,
  StoreStats,
  TrimResult,
  UsageSelector,
  VerifyOptions,
  VerifyResult,
  WriteFate,
} from "./store.ts";
