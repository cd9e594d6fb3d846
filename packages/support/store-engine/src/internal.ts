/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export type { Backend, ReserveDeps, VerifyDeps } from "./backend.ts";
export { type BlobParts, BlobServer } from "./blobs/blob-server.ts";
export {
  type BlobAddress,
  type BlobRange,
  type Blobs,
  fileOfRanges,
  type ReadableFile,
} from "./blobs/blobs.ts";
export { FolderBlobs } from "./blobs/folder-blobs.ts";
export { chunkRecords } from "./chunks/chunk-records.ts";
export { storedChunk } from "./chunks/stored-chunk.ts";
export { Contents } from "./contents.ts";
export type { LevelStoreLogger } from "./contents-keeper.ts";
export type { Loss } from "./database/damage.ts";
export { describeLoss } from "./database/damage.ts";
export type {
  Database,
  Entry,
  KeyRange,
  Operation,
  ScanOptions,
  Snapshot,
  StorageLosses,
} from "./database/database.ts";
export {
  endOfSpace,
  equalBytes,
  getInteger,
  maxInstantMs,
  singleKey,
  space,
  viewOf,
} from "./database/key.ts";
export { jsonOfPayload, jsonPayload, sealed, unseal } from "./database/record.ts";
export { formatVersion } from "./database/version.ts";
export type { EngineStoreDeps } from "./engine-store.ts";
export { EngineStore } from "./engine-store.ts";
export { codeOfSystemError, diskFailure } from "./failure.ts";
export type { ClosedGeneration } from "./head/closed-generation.ts";
export { closedOf, hostsOfGeneration } from "./head/closed-generation.ts";
export type { GenerationOrigin } from "./head/generation.ts";
export { Generation } from "./head/generation.ts";
export { GenerationIndex } from "./head/generation-index.ts";
export { Head } from "./head/head.ts";
export { StoredHosts } from "./hosts/stored-hosts.ts";
export { fileHeadBytes } from "./journal/journal-file.ts";
export { aligned, recordHeadBytes } from "./journal/journal-record.ts";
export type { JournalFile, Journals, MarkFile } from "./journal/journals.ts";
export { freeOwn } from "./memory.ts";
export { backlogOf, levelMax, nextMerge } from "./merge/merge-plan.ts";
export { Merger } from "./merge/merger.ts";
export type { LevelStoreOptions } from "./options.ts";
export { resolveOptions } from "./options.ts";
export { FoundExtents } from "./query/found-extents.ts";
export { PartFilter } from "./query/part-filter.ts";
export { Search } from "./query/search.ts";
export { selectSeries } from "./query/select.ts";
export { SeriesReader } from "./query/series-reader.ts";
export { Reads } from "./reads.ts";
export type { DirectoryRecord, SegmentInfo, Span } from "./segments/format.ts";
export {
  checksumBytes,
  checksumOf,
  compressIndex,
  decompressIndex,
  rangeOfWindow,
} from "./segments/format.ts";
export { PageDecoder } from "./segments/page-decoder.ts";
export { scrub } from "./segments/scrub.ts";
export { createCaches, SegmentFile } from "./segments/segment-file.ts";
export { Directory, Group } from "./segments/segment-index.ts";
export { Segment, SegmentList } from "./segments/segment-list.ts";
export { partOf, seriesOf, shapeOf } from "./segments/series-parts.ts";
export { ShapeKeys } from "./segments/shape-keys.ts";
export { ShapeNumbers } from "./segments/shape-numbers.ts";
export { TargetTable } from "./segments/target-table.ts";
export type {
  Commit,
  Heartbeat,
  JournalTail,
  LogAppend,
  LogBreak,
  LogCursor,
  LogEntry,
  SharedStorage,
  SharingTimes,
  StoredRoster,
} from "./sharing/shared-storage.ts";
export { SnapshotReader } from "./snapshot/snapshot-reader.ts";
export type { SnapshotData } from "./snapshot/take-snapshot.ts";
export type { LevelStoreStats } from "./stats.ts";
export type { Reserve, Storage } from "./storage.ts";
export { ChunkMaker } from "./threads/chunk-maker.ts";
export { verifySegments } from "./verify-segments.ts";
