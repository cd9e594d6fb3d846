/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { BaseStore } from "./base-store.ts";
export { hostMemoryBytes } from "./catalogue/catalogue.ts";
export { isOldEnough } from "./catalogue/ended-series.ts";
export { listMatchingHosts } from "./catalogue/host-list.ts";
export { isKeyBefore } from "./catalogue/key-order.ts";
export { countHost } from "./catalogue/label-counts.ts";
export { countOf as countOfPostings } from "./catalogue/postings.ts";
export { type RetiredOutline, RetiredSeries, type RetirementAges } from "./catalogue/retired-series.ts";
export { instanceCounterWord, longHashWords, mixFirst, mixSecond } from "./catalogue/series-hash.ts";
export { refusedSamplesOf } from "./catalogue/series-limits.ts";
export { SlotSet } from "./catalogue/slot-set.ts";
export { inTurns, StepBudget, sorted as sortedInTurns } from "./catalogue/turns.ts";
export { stretchesMax, stretchMs } from "./change-log.ts";
export { Decimals, powerOfTen } from "./chunk/decimals.ts";
export { chunksOfFragments, splitForChunks, withDamage } from "./chunk/export-chunks.ts";
export { summarize } from "./chunk/summary.ts";
export { ConflictGuard, type WriteScreen } from "./conflicts/conflict-guard.ts";
export { withConflictCheck, withStoredValues } from "./conflicts/value-conflict.ts";
export { ForwardingStore } from "./forwarding-store.ts";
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
  canaryHostId,
  findHistoryHostIds,
  historyHostId,
  isInternalHost,
  isPastRuleHost,
  isUnlistedHost,
  ruleHostId,
  unlistedHostsRequest,
} from "./internal-hosts.ts";
export {
  describeRange,
  extentOf,
  type LossExtent,
  listedHosts,
  lossId,
  lossWithoutCopies,
  overlaps,
} from "./loss/loss.ts";
export { LossLedger } from "./loss/loss-ledger.ts";
export { distinctReasons } from "./loss/loss-reasons.ts";
export { type LossRecord, remainingLoss } from "./loss/loss-record.ts";
export {
  compileShortMatchers,
  escapeExpression,
  excerptOf,
  matcherOfAny,
  textOf,
} from "./matcher/matcher.ts";
export { CellReducer, isReducible, type Periods, type PeriodValues } from "./read/cell-reducer.ts";
export { HeldMemory } from "./read/held-memory.ts";
export {
  type ChecksumRequest,
  type HostShare,
  type RangeSelection,
  type ShareCopy,
  unknownChecksum,
} from "./read/host-share.ts";
export { type PackedRuns, packRuns, type RunSamples, unpackRuns } from "./read/packed-runs.ts";
export { selectByTime } from "./read/select-by-host.ts";
export { instanceOf, listSubset } from "./read/series-subset.ts";
export { addPacked, addStored } from "./read/usage.ts";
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
export { shownSeries } from "./sample/shown-series.ts";
export { firstFrom } from "./sample/time-range.ts";
export { TimeBudget } from "./time-budget.ts";
export { writeAfterFirstRows, writeFragments, writeLaterRows } from "./write-columns.ts";
