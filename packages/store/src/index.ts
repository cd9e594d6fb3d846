/**
 * The contract of a time series store (`MetricStore`), its samples and fragments, chunks, matchers, and a store in memory.
 * `@mon/store/driver` has what implementations of the contract share, `@mon/store/conformance` the suite that each must pass.
 *
 * @packageDocumentation
 */

export { LabelTally } from "./catalogue/label-tally.ts";
export { ChangeLog } from "./change-log.ts";
export { Chunk } from "./chunk/chunk.ts";
export {
  type EncodeChunkOptions,
  type EncodedChunk,
  encodeChunk,
} from "./chunk/encode-chunk.ts";
export { type ChunkVersion, newestChunkVersion } from "./chunk/format.ts";
export { type MergedColumn, mergeColumns } from "./chunk/merge-columns.ts";
export { StoreError, type StoreErrorCode } from "./errors.ts";
export { blockMs, blockStart } from "./fragment/block.ts";
export { FoldedSum } from "./fragment/folded-sum.ts";
export {
  type Fragment,
  type FragmentColumns,
  fragmentFromSamples,
  fragmentId,
  type SampleInput,
} from "./fragment/fragment.ts";
export { baseRuleHostId, hostsWithoutRuleIds, hourlyRuleHostId, ruleHostPrefix } from "./internal-hosts.ts";
export type { Loss, LostCopy } from "./loss/loss.ts";
export {
  type CompiledMatchers,
  type Condition,
  compileMatchers,
  type Matcher,
  type MatchType,
  matcherLimits,
} from "./matcher/matcher.ts";
export { MemoryStore, type MemoryStoreOptions } from "./memory-store.ts";
export type { SeriesColumn, SeriesRun } from "./read/columns.ts";
export type { MemoryAccount } from "./read/memory-account.ts";
export {
  type ReducedBlock,
  type Reduction,
  reductionKinds,
  samplesIn,
  usefulReduction,
} from "./read/reduction.ts";
export { selectByHost, selectSamples } from "./read/select-by-host.ts";
export type { SnapshotRequest, StoreSnapshot } from "./read/snapshot.ts";
export { Expiry, type ExpiryData } from "./retention/expiry.ts";
export { type SeriesPolicy, SeriesRetention } from "./retention/series-retention.ts";
export { decodeSamples } from "./sample/decode-samples.ts";
export { encodeSamples } from "./sample/encode-samples.ts";
export { compareBits, compareSamples, valueBits } from "./sample/fold.ts";
export type { ValueBits } from "./sample/sample.ts";
export {
  Kind,
  type Label,
  noInstance,
  type Sample,
  SampleFlag,
  type Series,
  seriesKey,
} from "./sample/sample.ts";
export { allTime, type TimeRange } from "./sample/time-range.ts";
export type {
  Appender,
  ColumnSlice,
  CompleteStore,
  Deleter,
  Deletion,
  Durability,
  ExportedChunk,
  HostEntry,
  HostLatest,
  HostLister,
  HostReader,
  HostRuns,
  HostSeries,
  HostsRequest,
  HostUsage,
  ImportReceipt,
  Inventory,
  LabelCounts,
  LatestSample,
  LossReporter,
  Maintenance,
  MetadataAppender,
  MetricEntry,
  MetricStore,
  PackResult,
  Partition,
  PartitionExporter,
  PartitionImporter,
  PartitionLister,
  Querier,
  QueryShortcuts,
  ReadRequest,
  SampleSelector,
  SeriesLister,
  SeriesSelector,
  SeriesSubset,
  SeriesTarget,
  SeriesUsage,
  StatsReporter,
  StoreLimits,
  StoreStats,
  TrimResult,
  UsageReader,
  UsageSelector,
  ValueConflict,
  VerifyOptions,
  VerifyResult,
  WriteFate,
} from "./store.ts";
export { sliceSamplesMax } from "./store.ts";
