/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export type { Pieces } from "./backup/byte-source.ts";
export { decodeRecords, summaryOf } from "./backup/decode-records.ts";
export { encodeRecords } from "./backup/encode-records.ts";
export { type Excerpt, excerptRecords } from "./backup/excerpt.ts";
export { createIncrementalBackup, isPartIntact, readPartList } from "./backup/incremental.ts";
export type { ListedPart } from "./backup/part-list.ts";
export { readBackup } from "./backup/read-backup.ts";
export { readRecords } from "./backup/read-records.ts";
export type { BackupCounts, BackupHeader } from "./backup/summary.ts";
export { BaseStore } from "./base-store.ts";
export { ByteWriter } from "./bytes/byte-writer.ts";
export { type Hash64, murmur3, murmur3Of } from "./bytes/murmur3.ts";
export { WordBuffer } from "./bytes/word-buffer.ts";
export {
  Catalogue,
  type CatalogueOptions,
  type SlotAdmission,
  type Trimmed,
} from "./catalogue/catalogue.ts";
export { endsSeries, isOldEnough } from "./catalogue/ended-series.ts";
export type { HostOutline } from "./catalogue/evicted-hosts.ts";
export { type HostArchive, latestOfHosts, type StoredSeries } from "./catalogue/host-archive.ts";
export { hostHash } from "./catalogue/host-hash.ts";
export { listMatchingHosts } from "./catalogue/host-list.ts";
export { HostState } from "./catalogue/host-state.ts";
export { isKeyBefore, unionByKey } from "./catalogue/key-order.ts";
export { countHost, countLabels } from "./catalogue/label-counts.ts";
export { listTargetsInMemory, listValuesInMemory } from "./catalogue/label-lists.ts";
export { LabelTally } from "./catalogue/label-tally.ts";
export { listMetricsInTurns } from "./catalogue/metric-list.ts";
export { MetricTally, sumOfMetrics } from "./catalogue/metric-tally.ts";
export { countOf as countOfPostings, itemsOf } from "./catalogue/postings.ts";
export { type RetiredOutline, RetiredSeries, type RetirementAges } from "./catalogue/retired-series.ts";
export { selectSeriesInTurns } from "./catalogue/selection.ts";
export {
  DictionaryMemory,
  type SampleSlots,
  SeriesDictionary,
  slotNote,
} from "./catalogue/series-dictionary.ts";
export { instanceCounterWord, longHashWords, mixFirst, mixSecond } from "./catalogue/series-hash.ts";
export {
  beginsWithInstance,
  hasInstance,
  instanceValueField,
  limitReason,
  refusedSamplesOf,
  type SeriesCounts,
  type SeriesLimits,
  SeriesRoom,
} from "./catalogue/series-limits.ts";
export { SlotSet } from "./catalogue/slot-set.ts";
export { type InTurns, inTurns, StepBudget, sorted as sortedInTurns } from "./catalogue/turns.ts";
export { ChangeLog, stretchesMax, stretchMs } from "./change-log.ts";
export { ByteReader } from "./chunk/byte-reader.ts";
export { Decimals, powerOfTen } from "./chunk/decimals.ts";
export { type ColumnMemory, decodeColumn } from "./chunk/decode-column.ts";
export { chunkFromEncoded, type EncodedChunk, type EncodedColumn } from "./chunk/encode-chunk.ts";
export { chunksOfFragments, splitForChunks, withDamage } from "./chunk/export-chunks.ts";
export { type ChunkVersion, newestChunkVersion } from "./chunk/format.ts";
export { mergeColumns } from "./chunk/merge-columns.ts";
export { isSameSeries } from "./chunk/series-list.ts";
export { summarize } from "./chunk/summary.ts";
export { writeColumn } from "./chunk/write-column.ts";
export { ConflictGuard, type WriteScreen } from "./conflicts/conflict-guard.ts";
export { withConflictCheck, withStoredValues } from "./conflicts/value-conflict.ts";
export type { DamagedPart } from "./damaged-part.ts";
export { cutSamples } from "./deletion/cut-samples.ts";
export type { DeleteMark } from "./deletion/delete-mark.ts";
export { DeletionFilter, hostsOfDeletion } from "./deletion/deletion-filter.ts";
export { lastSampleOf, readLastValues, seriesWithDeletedLastValue } from "./deletion/last-values.ts";
export { ForwardingStore } from "./forwarding-store.ts";
export { fragmentsOfColumns } from "./fragment/column-fragments.ts";
export type { FragmentColumns } from "./fragment/fragment.ts";
export {
  ascendingEnd,
  type ColumnFragment,
  columnsProblem,
  copyColumns,
  hasColumns,
  lastRowOf,
  lastTimestampOf,
  payloadBytesOf,
  rowBytesOf,
  rowCountOf,
  rowsOf,
  valueBytesMax,
  withColumns,
  withoutSamples,
  wordsOf,
} from "./fragment/fragment-columns.ts";
export { hashedSamplesOf } from "./fragment/hashed-samples.ts";
export { isIntact, type Piece, type PieceName } from "./fragment/piece.ts";
export {
  allocateSlots,
  type DictionaryStore,
  encodeSlots,
  firstSampleOf,
  hasDictionaries,
  haveSameSlots,
  SlotFragment,
  sizeOfSamples,
  slotsOf,
} from "./fragment/slot-fragment.ts";
export {
  baseRuleHostId,
  canaryHostId,
  findHistoryHostIds,
  historyHostIds,
  hostsWithoutRuleIds,
  hourlyRuleHostId,
  isInternalHost,
  isPastRuleHost,
  isUnlistedHost,
  ruleHostId,
  ruleHostPrefix,
  unlistedHostsRequest,
} from "./internal-hosts.ts";
export {
  describeRange,
  extentOf,
  type Loss,
  type LossExtent,
  type LostCopy,
  listedHosts,
  lossId,
  lossWithoutCopies,
  overlaps,
} from "./loss/loss.ts";
export { LossLedger } from "./loss/loss-ledger.ts";
export { coveringReasons, distinctReasons, isUnmovedReason, unmovedReason } from "./loss/loss-reasons.ts";
export { type LossRecord, remainingLoss } from "./loss/loss-record.ts";
export {
  type Condition,
  compileShortMatchers,
  escapeExpression,
  excerptOf,
  type MatchType,
  matcherLimits,
  matcherOfAny,
  textOf,
} from "./matcher/matcher.ts";
export { CellReducer, isReducible, type Periods, type PeriodValues } from "./read/cell-reducer.ts";
export { ColumnBuilder } from "./read/columns.ts";
export { HeldMemory } from "./read/held-memory.ts";
export {
  type ChecksumRequest,
  type HostDivision,
  type HostShare,
  hostsToList,
  type RangeSelection,
  type ShareCopy,
  unknownChecksum,
} from "./read/host-share.ts";
export { joinRuns } from "./read/join-runs.ts";
export type { MemoryAccount } from "./read/memory-account.ts";
export { type MeteredReads, meteredReads, type OpenAccount } from "./read/metered-reads.ts";
export { type PackedRuns, packRuns, type RunSamples, unpackRuns } from "./read/packed-runs.ts";
export {
  hasJoinedTargets,
  joinPlainTargets,
  separateTargetsMax,
  withoutJoinedTargets,
} from "./read/plain-targets.ts";
export { type Reduction, reductionKinds, samplesIn, usefulReduction } from "./read/reduction.ts";
export { RunJoiner } from "./read/run-joiner.ts";
export { nextFall, SamplePicker, type SampleSpan } from "./read/sample-picker.ts";
export { selectByHost, selectByTime } from "./read/select-by-host.ts";
export { instanceLabelOf, instanceOf, isInSubset, listSubset } from "./read/series-subset.ts";
export { Slabs } from "./read/slabs.ts";
export type { SnapshotRequest, StoreSnapshot } from "./read/snapshot.ts";
export {
  addChunkUsage,
  addPacked,
  addStored,
  emptyUsage,
  isWithin,
  RecentTimestamps,
  type UsagePeriods,
  type UsageRow,
  usagePeriods,
} from "./read/usage.ts";
export { adviceFor, type RejectionEffect, rejectionCauses } from "./rejection-causes.ts";
export { Expiry, type ExpiryData } from "./retention/expiry.ts";
export { SeriesRetention } from "./retention/series-retention.ts";
export { copySample } from "./sample/copy-sample.ts";
export { encodeSamples } from "./sample/encode-samples.ts";
export { compareBits, valueBits } from "./sample/fold.ts";
export {
  checksumPart,
  groupByWholeSeries,
  isHistogramPart,
  isListed,
  isSameWholeSeries,
  partLabel,
  partNameOf,
  wholeSeriesKey,
  wholeSeriesOf,
  withoutPartLabel,
} from "./sample/histogram-part.ts";
export { isHostId } from "./sample/host-id.ts";
export { Layout, Layouts, layoutHash } from "./sample/layout.ts";
export { noInstance, SampleFlag, type ValueBits } from "./sample/sample.ts";
export { SampleFrame } from "./sample/sample-frame.ts";
export { compareRuns, compareSeries } from "./sample/series-order.ts";
export { shownSeries } from "./sample/shown-series.ts";
export { tag } from "./sample/tag.ts";
export { allTime, firstFrom } from "./sample/time-range.ts";
export { commonPrefixLength, fieldEnd, isSameBytes, varintEnd } from "./sample/wire-walk.ts";
export {
  type Appender,
  type CompleteStore,
  comparePartitions,
  type Deleter,
  type ExportedChunk,
  type HostLister,
  type HostReader,
  type HostsRequest,
  type HostUsage,
  type ImportReceipt,
  type Inventory,
  type LabelCounts,
  type LatestControl,
  type LatestSample,
  type Maintenance,
  type MetadataAppender,
  type PackResult,
  type PartitionExporter,
  type PartitionLister,
  type Querier,
  type QueryShortcuts,
  type SeriesLister,
  type SeriesSubset,
  type SeriesTarget,
  type SeriesUsage,
  type StatsReporter,
  type StoreLimits,
  sliceSamplesMax,
  type TrimResult,
  type UsageReader,
  type UsageSelector,
  type ValueConflict,
  type VerifyOptions,
  type VerifyResult,
} from "./store.ts";
export { TimeBudget } from "./time-budget.ts";
export { writeAfterFirstRows, writeFragments, writeLaterRows } from "./write-columns.ts";
