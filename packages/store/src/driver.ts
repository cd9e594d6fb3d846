/**
 * For packages that implement a `MetricStore`, or that work on the bytes of fragments: the catalogue of series, folding,
 * hashes and layouts. Programs that use a store import `@mon/store`.
 *
 * @packageDocumentation
 */

export { copyWords } from "@mon/base";
export { findsExpression } from "@mon/regex";
export { ByteWriter } from "./bytes/byte-writer.ts";
export { type Hash64, murmur3, murmur3Of } from "./bytes/murmur3.ts";
export { WordBuffer } from "./bytes/word-buffer.ts";
export {
  type Admission,
  Catalogue,
  type CatalogueOptions,
  type Observation,
  type SlotAdmission,
  type Trimmed,
} from "./catalogue/catalogue.ts";
export { endsSeries } from "./catalogue/ended-series.ts";
export type { HostOutline } from "./catalogue/evicted-hosts.ts";
export { type HostArchive, latestOfHosts, type StoredSeries } from "./catalogue/host-archive.ts";
export { listHosts, listHostsWhole } from "./catalogue/host-list.ts";
export { HostRecords, hostHash } from "./catalogue/host-records.ts";
export { HostState } from "./catalogue/host-state.ts";
export { countLabels } from "./catalogue/label-counts.ts";
export { latestInTurns } from "./catalogue/latest-values.ts";
export { listMetrics, listMetricsInTurns } from "./catalogue/metric-list.ts";
export { MetricTally } from "./catalogue/metric-tally.ts";
export { selectSeries, selectSeriesInTurns } from "./catalogue/selection.ts";
export { type SampleSlots, SeriesDictionary } from "./catalogue/series-dictionary.ts";
export {
  beginsWithInstance,
  hasInstance,
  instanceValueField,
  limitReason,
  type SeriesCounts,
  type SeriesLimits,
  SeriesRoom,
} from "./catalogue/series-limits.ts";
export { ByteReader } from "./chunk/byte-reader.ts";
export { type ColumnMemory, decodeColumn } from "./chunk/decode-column.ts";
export { chunkFromEncoded, type EncodedColumn } from "./chunk/encode-chunk.ts";
export { isSameSeries } from "./chunk/series-list.ts";
export { writeColumn } from "./chunk/write-column.ts";
export type { DamagedPart } from "./damaged-part.ts";
export { cutSamples } from "./deletion/cut-samples.ts";
export type { DeleteMark } from "./deletion/delete-mark.ts";
export { DeletionFilter, hostsOfDeletion } from "./deletion/deletion-filter.ts";
export { lastSampleOf, readLastValues, seriesWithDeletedLastValue } from "./deletion/last-values.ts";
export { fragmentsOfColumns } from "./fragment/column-fragments.ts";
export {
  type FragmentContent,
  haveSameSeries,
  NewestFragment,
  type ValueLocation,
} from "./fragment/newest-fragment.ts";
export { isIntact, type Piece, type PieceName } from "./fragment/piece.ts";
export { ColumnBuilder } from "./read/columns.ts";
export { joinRuns } from "./read/join-runs.ts";
export { RunJoiner } from "./read/run-joiner.ts";
export { nextFall, SamplePicker, type SampleSpan } from "./read/sample-picker.ts";
export { readRuns } from "./read/select-by-host.ts";
export { type BatchReader, selectInBatches } from "./read/select-in-batches.ts";
export { isInSubset } from "./read/series-subset.ts";
export { Slabs } from "./read/slabs.ts";
export {
  addChunkUsage,
  emptyUsage,
  isWithin,
  RecentTimestamps,
  type UsagePeriods,
  type UsageRow,
  usagePeriods,
} from "./read/usage.ts";
export { copySample } from "./sample/copy-sample.ts";
export { Layout, Layouts } from "./sample/layout.ts";
export { SampleFrame, type StrippedSamples, stripValues } from "./sample/sample-frame.ts";
export { SampleReader, type SampleVisitor } from "./sample/sample-reader.ts";
export { compareRuns, compareSeries } from "./sample/series-order.ts";
export { tag } from "./sample/tag.ts";
export { commonPrefixLength, fieldEnd, isSameBytes, varintEnd } from "./sample/wire-walk.ts";
export { comparePartitions } from "./store.ts";
