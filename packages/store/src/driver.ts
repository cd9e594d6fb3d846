/**
 * For packages that implement a `MetricStore`, or that work on the bytes of fragments: the catalogue of series, folding,
 * hashes and layouts. Programs that use a store import `@mon/store`.
 *
 * @packageDocumentation
 */

export { ByteWriter } from "./byte-writer.ts";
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
export { HostState } from "./catalogue/host-state.ts";
export { latestInTurns } from "./catalogue/latest-values.ts";
export { listMetrics, listMetricsInTurns } from "./catalogue/metric-list.ts";
export { MetricTally } from "./catalogue/metric-tally.ts";
export { selectSeries, selectSeriesInTurns } from "./catalogue/selection.ts";
export { type SampleSlots, SeriesDictionary } from "./catalogue/series-dictionary.ts";
export { ByteReader } from "./chunk/byte-reader.ts";
export { type ColumnMemory, decodeColumn } from "./chunk/decode-column.ts";
export { chunkFromEncoded, type EncodedColumn } from "./chunk/encode-chunk.ts";
export { isSameSeries } from "./chunk/series-list.ts";
export { writeColumn } from "./chunk/write-column.ts";
export { fragmentsOfColumns } from "./column-fragments.ts";
export { ColumnBuilder } from "./columns.ts";
export { copySample } from "./copy-sample.ts";
export type { DamagedPart } from "./damaged-part.ts";
export { findsExpression } from "./expression.ts";
export { HostRecords, hostHash } from "./host-records.ts";
export { joinRuns } from "./join-runs.ts";
export { Layout, Layouts } from "./layout.ts";
export { type Hash64, murmur3, murmur3Of } from "./murmur3.ts";
export {
  type FragmentContent,
  haveSameSeries,
  NewestFragment,
  type ValueLocation,
} from "./newest-fragment.ts";
export { isIntact, type Piece, type PieceName } from "./piece.ts";
export { type ReducedRun, Reducer } from "./reduction.ts";
export { RunJoiner } from "./run-joiner.ts";
export { type FoundSamples, SampleFinder } from "./sample-finder.ts";
export { SampleFrame } from "./sample-frame.ts";
export { SampleReader, type SampleVisitor } from "./sample-reader.ts";
export { readRuns } from "./select-by-host.ts";
export { type BatchReader, selectInBatches } from "./select-in-batches.ts";
export {
  beginsWithInstance,
  hasInstance,
  instanceValueField,
  limitReason,
  type SeriesCounts,
  type SeriesLimits,
  SeriesRoom,
} from "./series-limits.ts";
export { compareRuns, compareSeries } from "./series-order.ts";
export { comparePartitions } from "./store.ts";
export { tag } from "./tag.ts";
export { commonPrefixLength, copyWords, fieldEnd, isSameBytes, varintEnd } from "./wire-walk.ts";
export { WordBuffer } from "./word-buffer.ts";
