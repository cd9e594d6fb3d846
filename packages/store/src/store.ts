import type { LabelTally } from "./catalogue/label-tally.ts";
import type { ChangeLog } from "./change-log.ts";
import type { Fragment } from "./fragment/fragment.ts";
import type { Loss } from "./loss/loss.ts";
import type { CompiledMatchers, Matcher } from "./matcher/matcher.ts";
import type { SeriesColumn, SeriesRun } from "./read/columns.ts";
import type { MemoryAccount } from "./read/memory-account.ts";
import type { ReducedBlock, Reduction } from "./read/reduction.ts";
import type { SnapshotRequest, StoreSnapshot } from "./read/snapshot.ts";
import type { Label, Sample, Series } from "./sample/sample.ts";
import type { TimeRange } from "./sample/time-range.ts";

/**
 * The durability of a copy, from weakest to strongest. `queued` data is in a queue on its way to a store and is not readable
 * yet; a store itself never returns this value. `memory` is lost with the store's process. `process` survives the store's
 * process, but not its machine. `fsync` is on stable storage.
 */
export type Durability = "queued" | "memory" | "process" | "fsync";

/**
 * The result of writing one fragment.
 *
 * A host may have `maxSeriesPerHost` active series, and 10 times as many including those that have ended. A series has ended
 * when its last value is a stale marker from before the fragment's timestamp, or is more than 4 hours older.
 *
 * Above the limit, samples of known series are still stored, and samples of new series are refused. `refusedSamples` has their
 * ascending indexes in the fragment, and is absent, never empty, if none was refused. The rest is stored as a new fragment with
 * a different id. Writing the original again stores nothing more, unless the host has room by then. The parts of a native histogram
 * each count as a series, and are refused together. A store whose memory is full refuses samples in the same way, and sets `memoryReason`.
 */
export type WriteFate =
  /** The fragment, except for refused samples, is stored in `copies` copies with at least this durability, now or earlier. */
  | {
      readonly status: "stored";
      readonly durability: Durability;
      readonly copies: number;
      /** The samples whose series exceed the host's limit. These are never all samples. */
      readonly refusedSamples?: readonly number[];
      /** Set if those samples were refused for lack of memory. It says what the memory holds. */
      readonly memoryReason?: string;
      /** The values that were not stored, because of {@link Fragment.conflictCheck}. It is absent, never empty, if there are none. */
      readonly conflicts?: readonly ValueConflict[];
    }
  /** It may or may not be stored; write it again after `retryDelayMs`. */
  | { readonly status: "retry"; readonly reason: string; readonly retryDelayMs: number }
  /** Nothing of it will be stored. */
  | {
      readonly status: "rejected";
      readonly reason: string;
      /** Lists all samples if all their series exceed the host's limit. It is absent if the fragment is invalid. */
      readonly refusedSamples?: readonly number[];
      readonly memoryReason?: string;
    };

/** A value for a series that already has a different one at that timestamp. */
export interface ValueConflict {
  /** The index of the sample in its fragment. */
  readonly index: number;
  /** The row in the fragment's columns, or 0. */
  readonly row: number;
  readonly value: number;
  readonly storedValue: number;
  /** Set for each part of a native histogram that differs from the stored one in any part. */
  readonly isHistogramPart?: boolean;
}

/** Selects series. All conditions must hold. */
export interface SeriesSelector {
  /** Hosts by id; absent for all. */
  readonly hostIds?: readonly string[];
  readonly matchers?: readonly Matcher[];
  /** Selects only series that may have samples in this range. A store may return additional series, but never omits one. */
  readonly range?: TimeRange;
  /** Asks the store to spend further reads on omitting series outside the range, for a list that users see. A store may ignore it. */
  readonly checksRange?: boolean | undefined;
  /**
   * Lets `QueryShortcuts.targets` include targets without samples in the range, and `Inventory.metrics` estimate the numbers
   * of series, if that is faster.
   */
  readonly isApproximate?: boolean | undefined;
  /** Lets `QueryShortcuts.targets` and `Inventory.metrics` consider only the series that `Inventory.latest` has. */
  readonly isForLatest?: boolean | undefined;
  /** Lets `QueryShortcuts.targets` give undefined instead of more targets than this. */
  readonly targetsMax?: number | undefined;
  /** Lets `QueryShortcuts.targets` give the host id `*` for all targets whose `instance` in PromQL is their host's id. */
  readonly joinsPlainTargets?: boolean | undefined;
  /** Lets `series` omit the series whose samples the store has handed over to others. */
  readonly skipsEmpty?: boolean | undefined;
  /** Lets `Inventory.metrics` give any entries that together have the label names of the selected series. */
  readonly isForLabelNames?: boolean | undefined;
  /** Lets `series` and `select` omit what is on unreachable servers, instead of failing. The result does not say so. A store may ignore it. */
  readonly skipsUnreachable?: boolean | undefined;
  /** The account for the memory that the store holds while it reads. A store whose reads are bounded may ignore it. */
  readonly memory?: MemoryAccount | undefined;
  /** Aborts the search with the signal's reason, even before the first result. */
  readonly signal?: AbortSignal;
}

/** Series of one host. */
export interface HostSeries {
  readonly hostId: string;
  readonly series: readonly Series[];
}

/** What to read of one host. */
export interface ReadRequest extends TimeRange {
  readonly hostId: string;
  /** Selects series; by default all are read. It must always return the same result for the same series. */
  readonly wants?: (series: Series) => boolean;
  /**
   * The maximum staleness of the result in milliseconds, which allows a store to read from a lagging replica. If it is absent
   * or 0, the newest data is read.
   */
  readonly ageMsMax?: number;
  /** Aborts the read with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** The maximum number of samples in a slice, not counting those of its last timestamp. It bounds a reader's memory. */
export const sliceSamplesMax = 262_144;

/** One time range of a read's result. The slices of a read are in time order and do not overlap. */
export interface ColumnSlice extends TimeRange {
  /** Series that have samples in this slice. */
  readonly columns: readonly SeriesColumn[];
  /** Timestamps at which fragments disagreed on a series. */
  readonly conflicts: number;
  /** Describes what is missing from this slice and why; empty if the slice is complete. */
  readonly missing: readonly string[];
  /** The maximum staleness of the slice in milliseconds, if {@link ReadRequest.ageMsMax} was used; absent for the newest data. */
  readonly ageMs?: number;
}

/**
 * A repeatable, pseudo-random subset of series. A hash of the labels as PromQL shows them decides, so that all copies of a series are
 * treated alike, whichever broker or host has them.
 */
export interface SeriesSubset {
  /** The share of the series to keep, from 0 to 1, by value of `instance`. Other instances keep all their series. */
  readonly shares?: ReadonlyMap<string, number> | undefined;
  /** Keeps one of `count` disjoint shards, which are numbered from 0. */
  readonly shard?: { readonly index: number; readonly count: number } | undefined;
}

/** Which samples to read, of any number of hosts. */
export interface SampleSelector extends SeriesSelector {
  readonly range: TimeRange;
  /** Allows the store to pre-aggregate samples, except for the parts of native histograms. A store may ignore it. */
  readonly reduction?: Reduction | undefined;
  /** Asks for the flags of the samples, and for {@link HostRuns.conflicts}. It cannot be combined with a reduction. */
  readonly withFlags?: boolean | undefined;
  /** The acceptable staleness in milliseconds, which allows the store to read from a lagging replica. Default 0. */
  readonly ageMsMax?: number | undefined;
  /**
   * Allows the store to bound its memory by yielding a large host as consecutive results, each with different, whole series. The
   * parts of a native histogram, and the float series with the same labels, must be in one result.
   */
  readonly splitsHosts?: boolean | undefined;
  /**
   * Allows the store to split series by time, in results that are marked with {@link HostRuns.continues}. At most this many series
   * are unfinished at once; at least 1. By default each series is whole.
   */
  readonly openSeriesMax?: number | undefined;
  /** Allows the store to omit the series outside this subset. A store may ignore it. */
  readonly subset?: SeriesSubset | undefined;
  /**
   * Selects the blocks that the caller reads from another copy. If the store could reduce such a block, it may list it in
   * `reduced` and omit its samples.
   */
  readonly omits?: ((block: Partition) => boolean) | undefined;
}

/** The selected samples of one host, or some of them if the selector allows splitting. */
export interface HostRuns {
  readonly hostId: string;
  /** One run for each series that has samples in the range. It is complete unless the selector has `openSeriesMax`. */
  readonly runs: readonly SeriesRun[];
  /** Whether later samples of these series may follow. They end with the host's next result that lacks this mark, which may be empty. */
  readonly continues?: boolean | undefined;
  /** The number of timestamps at which the store found different values for a series, if it has counted any. */
  readonly conflicts?: number | undefined;
  /** The maximum staleness in milliseconds, if {@link SampleSelector.ageMsMax} was used; absent for the newest data. */
  readonly ageMs?: number | undefined;
  /**
   * The blocks that may have been reduced, if the store is one of several copies. A reduced block can be merged only with the
   * same block from another copy.
   */
  readonly reduced?: readonly ReducedBlock[] | undefined;
  /** What is missing and why, as text; empty when nothing is. */
  readonly missing: readonly string[];
  /**
   * The targets of the whole selection, from a store that knows them before it reads samples. Only the first result has them. They
   * show in advance whether series of different hosts can have equal labels. Very many may be joined, as by `joinsPlainTargets`.
   */
  readonly targets?: readonly SeriesTarget[] | undefined;
  /** Like `targets`, but the store may leave out a value of `instance`, as PromQL shows it, unless two of its targets share a metric. */
  readonly sharedTargets?: readonly SeriesTarget[] | undefined;
  /**
   * The store owns the arrays of the runs, and the caller must not change, transfer or free them. This call tells the store that the
   * caller no longer needs this result and the earlier ones, so that it may reuse or free their memory. It may have no effect after the
   * next result has been requested.
   */
  readonly release?: (() => void) | undefined;
}

/** The host of some series, and labels that they have in common. If they have an `instance` label, it is among these. */
export interface SeriesTarget {
  readonly hostId: string;
  readonly labels: readonly Label[];
}

/** The series of most hosts, counted by label. */
export interface LabelCounts {
  /** No two counted series have the same labels in PromQL. The caller owns the tally. */
  readonly tally: LabelTally;
  /** The hosts that are not counted, because their series may duplicate those of other hosts. They include the ids of rules. */
  readonly otherHostIds: readonly string[];
}

/** Which series to report the usage of. */
export interface UsageSelector extends Omit<SeriesSelector, "range"> {
  /** The present, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/** The resource usage of a series. A store may determine `hasToday` and `hasYesterday` from whole blocks or files. */
export interface SeriesUsage {
  readonly series: Series;
  /** The size of all its samples in the store, estimated. */
  readonly bytes: number;
  /** Its samples in {@link HostUsage.recentMs}. */
  readonly recentSamples: number;
  /** Whether it has samples from 24 hours ago on. */
  readonly hasToday: boolean;
  /** Whether it has samples in the 24 hours before that. */
  readonly hasYesterday: boolean;
  /** Its first and last timestamp, estimated. They are absent if the store does not know them. */
  readonly firstMs?: number | undefined;
  readonly lastMs?: number | undefined;
  /**
   * The part of `bytes` that is compressed, and the time that this part covers. Their ratio shows how fast the series grows. A store
   * that never compresses may give the size of any period at the recent rate.
   */
  readonly packedBytes?: number | undefined;
  readonly packedMs?: number | undefined;
}

/** The usage of one host's series. An entry without series, whose id may be empty wherever it comes, only says what is missing. */
export interface HostUsage {
  readonly hostId: string;
  readonly series: readonly SeriesUsage[];
  /** The time that the recent samples cover, within the last 15 minutes. It is 0 when there are none. */
  readonly recentMs: number;
  /** What could not be counted, as text. */
  readonly missing: readonly string[];
}

/** The last value of one series. */
export interface LatestSample extends Sample {
  readonly timestampMs: number;
}

/** The last values of one host. */
export interface HostLatest {
  readonly hostId: string;
  /** The host's newest timestamp. */
  readonly lastSeenMs: number;
  /** One for each series, by series key. */
  readonly samples: readonly LatestSample[];
}

/** Bounds a read of last values. A store may ignore it. */
export interface LatestControl {
  /** Is called with the approximate memory of the result as it grows, and may throw to end the read. */
  readonly hold?: ((bytes: number) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Which hosts to list. */
export interface HostsRequest {
  /** Only ids that start with this. */
  readonly prefix?: string;
  /** Only ids after this one. */
  readonly after?: string;
  /** The maximum number of hosts; at least 1. */
  readonly limit: number;
  /** A store may leave out hosts whose newest timestamp is before this one. */
  readonly seenSinceMs?: number;
  /** A store may leave out hosts that have no series that matches. */
  readonly matchers?: readonly Matcher[];
}

/** A host that has data or metadata. */
export interface HostEntry {
  readonly hostId: string;
  /** Its newest timestamp; 0 when it has metadata only. */
  readonly lastSeenMs: number;
  readonly series: number;
  readonly metadata: Readonly<Record<string, string>>;
}

/** A metric that some host has. */
export interface MetricEntry {
  readonly name: string;
  readonly kind: Series["kind"];
  readonly series: number;
  /** Sorted. */
  readonly labelNames: readonly string[];
}

/** The unit of export, import and hand-over: one block of one host. */
export interface Partition {
  readonly hostId: string;
  /** Start of the block, in milliseconds since the Unix epoch; see {@link blockStart}. */
  readonly blockStartMs: number;
}

/** The order of partitions: by start, then by host. */
export function comparePartitions(a: Partition, b: Partition): number {
  if (a.blockStartMs !== b.blockStartMs) return a.blockStartMs - b.blockStartMs;
  return a.hostId < b.hostId ? -1 : a.hostId > b.hostId ? 1 : 0;
}

/** An encoded chunk with samples of a partition, or the reason why some of its samples cannot be read. */
export type ExportedChunk =
  | { readonly partition: Partition; readonly bytes: Uint8Array }
  | { readonly partition: Partition; readonly damage: string };

/** What an import has made durable. */
export interface ImportReceipt {
  readonly fragments: number;
  readonly durability: Durability;
}

/** What a trim removed. */
export interface TrimResult {
  /** Everything before this timestamp is gone. */
  readonly beforeMs: number;
  readonly hostsRemoved: number;
  readonly seriesRemoved: number;
}

/** Which samples to delete. */
export interface Deletion {
  /** A series is affected if it meets all matchers of any of these. A selector without matchers means all series. */
  readonly selectors: readonly (readonly Matcher[])[];
  readonly range: TimeRange;
  /** Hosts that are removed with their metadata if they are left without series. Other hosts that have metadata stay listed. */
  readonly removedHostIds?: readonly string[] | undefined;
}

/** The result of packing. */
export interface PackResult {
  /** Blocks packed, or packed again. */
  readonly blocks: number;
  /** Their size before packing, in bytes as the store counts them. */
  readonly bytesBefore: number;
  /** Their size after packing. */
  readonly bytesAfter: number;
}

/** Limits that can be changed while a store is open. */
export interface StoreLimits {
  /** The number of active series above which a host's new series are refused; at least 1. Lowering it removes no series. */
  readonly maxSeriesPerHost?: number;
  /** The same for series with a label `instance`, which one exporter may have for a whole cluster. */
  readonly maxSeriesPerSource?: number;
}

/** Options of a verification. */
export interface VerifyOptions {
  /** The read rate limit, which leaves disk bandwidth for other work. Default 8 MiB. */
  readonly bytesPerSecondMax?: number;
  /** Called with the number of bytes that have been verified so far. */
  readonly onProgress?: (bytes: number) => void;
  /** Aborts the verification with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** The result of a verification. */
export interface VerifyResult {
  /** Bytes whose checksums were verified. */
  readonly bytes: number;
  /** Describes the damage that was found. Later reads report it too. */
  readonly damage: readonly string[];
}

/** Statistics of a store. */
export interface StoreStats {
  readonly hosts: number;
  readonly series: number;
  /** How many of the series have ended and left the memory; absent in a store that keeps all there. */
  readonly retiredSeries?: number;
  /**
   * The number of active series above the hosts' limits. An import, a lowered limit, resumed series or concurrent writers can
   * cause them (R28).
   */
  readonly seriesOverLimit: number;
  /** Bytes on disk or in memory, estimated. */
  readonly bytes: number;
  /** Timestamps at which fragments were seen to disagree, since the store was opened. */
  readonly conflicts: number;
  /** What is damaged, as text; empty when nothing is. */
  readonly damage: readonly string[];
  /** Warnings about settings that put data at risk; absent if there are none. */
  readonly warnings?: readonly string[];
  /** The reason why writes are currently refused; absent while they are accepted. */
  readonly unavailable?: string;
  /** The reason of each shard that refuses writes while others accept them. A refusal does not mean that data is lost. */
  readonly unavailableShards?: readonly string[];
  /** Whether writes avoid those shards, so that only reads are affected. */
  readonly avoidsUnavailableShards?: boolean;
  /** Describes each single failure of a server that would stop the writes of a replicated store. */
  readonly redundancyWarnings?: readonly string[];
  /** Describes the data of an earlier release that the store is still converting, and that queries lack meanwhile. */
  readonly migration?: string;
  /** Why the store cannot move recent writes out of memory. They are durable, but it will refuse writes if this lasts. */
  readonly flushFailure?: string;
  /** Absent in a store that does not keep its samples in segments. */
  readonly segments?: {
    /** The format of the directory. */
    readonly directoryFormat: number;
    readonly count: number;
    readonly bytes: number;
    /** The number of segments that wait for a merge. */
    readonly backlog: number;
    /** Whether chunks are being converted to segments. */
    readonly isConverting: boolean;
    /** The size of the chunks that are left, estimated. */
    readonly chunkBytes: number;
    /** The size of the chunks that were converted since the store was opened. */
    readonly convertedBytes: number;
  };
}

/** Writes samples. */
export interface Appender {
  /**
   * Whether {@link Appender.write} accepts fragments with `columns`. It applies the series limits at their first timestamp, and
   * the result holds for all rows. Other stores are given a fragment for each row.
   */
  readonly writesColumns: boolean;
  /**
   * Writes fragments. The promise does not reject if one of them fails; its {@link WriteFate} reports that. A fragment is
   * rejected if its bytes are not canonical, or its timestamp is not a whole millisecond that a `Date` can hold.
   *
   * @param fragments - not used after the promise has settled, nor are their bytes
   * @returns one result for each fragment, in order
   */
  write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]>;
}

/** Lists series. */
export interface SeriesLister {
  /** The series that match, host by host in order of id. @throws {StoreError} STORE_MATCHER_INVALID */
  series(selector: SeriesSelector): AsyncIterable<HostSeries>;
}

/** Selects samples, which is how queries read. */
export interface Querier extends SeriesLister {
  /**
   * Yields the samples of all matching series in order of host id, by default with one complete result for each host.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID
   */
  select(selector: SampleSelector): AsyncIterable<HostRuns>;
}

/** Reads one host in order of time, which is how maintenance reads. */
export interface HostReader {
  /**
   * The samples of one host, in slices of at most `sliceSamplesMax` samples, plus those of the last timestamp. The
   * store reads as slices are asked for, and frees what it holds when the reader stops.
   */
  read(request: ReadRequest): AsyncIterable<ColumnSlice>;
}

/** Lists hosts. */
export interface HostLister {
  /** Hosts by id. */
  hosts(request: HostsRequest): Promise<readonly HostEntry[]>;
}

/** Writes the metadata of hosts. */
export interface MetadataAppender {
  /** Sets metadata of a host; keys not named stay as they are. */
  setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void>;
}

/** Answers from what a store knows about its hosts and series, without reading samples. */
export interface Inventory extends SeriesLister, HostLister {
  /** Whether `Querier.select` finds the values of some hosts, or of all, at an instant with less work than `Inventory.latest`. */
  isLatestCostly(atMs: number, hostIds?: readonly string[]): boolean;
  /**
   * Returns the last values of hosts from an index, in the given order. Hosts without data are omitted.
   *
   * @param matchers - a hint: the store may omit series that do not match, and hosts without a matching series
   * @param sinceMs - a hint: the store may ignore values older than this, and omit hosts that have no others
   */
  latest(
    hostIds: readonly string[],
    matchers?: CompiledMatchers,
    sinceMs?: number,
    control?: LatestControl,
  ): Promise<readonly HostLatest[]>;
  /** Metrics by name. @throws {StoreError} STORE_MATCHER_INVALID */
  metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]>;
}

/** Faster ways to answer some queries. After a result of undefined, the caller uses a {@link Querier}. */
export interface QueryShortcuts {
  /**
   * Returns a log of all changes that any process acknowledged before the call, or undefined while the store cannot know them. Unlike
   * `changes`, it also works in a store that other processes write to.
   */
  askChanges(signal?: AbortSignal): Promise<ChangeLog | undefined>;
  /**
   * Lets a worker thread read samples from the store's files. It gives undefined if they must be read with
   * `Querier.select`.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID
   */
  snapshot(request: SnapshotRequest): Promise<StoreSnapshot | undefined>;
  /**
   * Returns the targets of the series that `series` would list, in any order and much faster. It gives undefined where the store has no index for that.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID
   */
  targets(selector: SeriesSelector): Promise<readonly SeriesTarget[] | undefined>;
  /**
   * Returns the distinct values of a label among exactly the series that `series` would list, in any order and without the empty
   * value. It gives undefined where the store has no index for that.
   *
   * @param label - a stored label, or `__name__` for the names of the metrics
   * @throws {StoreError} STORE_MATCHER_INVALID
   */
  labelValues(label: string, selector: SeriesSelector): Promise<readonly string[] | undefined>;
  /** Counts series by label without listing them. It gives undefined where the store has no index for that. */
  labelCounts(signal?: AbortSignal, memory?: MemoryAccount): Promise<LabelCounts | undefined>;
  /**
   * Returns a lower bound on the first timestamp that any of the hosts has in the range, or infinity if they have none. It gives undefined where `series` with a range finds empty time as cheaply.
   */
  nextSampleMs(selector: SampleSelector): Promise<number | undefined>;
}

/** Reports what series cost. */
export interface UsageReader {
  /**
   * The usage of the series that match, host by host in order of id. A store without indexes for it reads the samples.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID
   */
  usage(selector: UsageSelector): AsyncIterable<HostUsage>;
}

/** Lists partitions. */
export interface PartitionLister {
  /** Partitions that have data, in no given order. */
  partitions(): AsyncIterable<Partition>;
}

/** The source of a migration or a backup. */
export interface PartitionExporter extends PartitionLister {
  /**
   * Yields the content of a partition as fragments, in time order. The fragments of a packed block are rebuilt from its
   * columns. They may differ from those that were written, but hold the same samples.
   *
   * @throws {StoreError} STORE_CORRUPT if a part is unreadable, after yielding everything else; the message names the loss
   */
  exportPartition(partition: Partition): AsyncIterable<Fragment>;
  /**
   * Yields the samples of partitions as chunks, and copies compressed columns without decoding them. The chunks of a partition may overlap, and
   * its damage follows them.
   *
   * @param partitions - of one day of UTC, sorted by host and then by time
   */
  exportChunks(partitions: readonly Partition[]): AsyncIterable<ExportedChunk>;
  /**
   * Returns a text for each partition that changes whenever its export does. It may also change at other
   * times, and is undefined while the store cannot tell.
   *
   * @param partitions - of one day of UTC
   */
  fingerprints(partitions: readonly Partition[]): Promise<readonly (string | undefined)[]>;
}

/** The target of a migration or a restore. */
export interface PartitionImporter {
  /** The durability of an acknowledged write. */
  readonly durability: Durability;
  /** Whether {@link PartitionImporter.importPartition} accepts fragments with `columns`. */
  readonly importsColumns: boolean;
  /** Writes fragments of a partition without applying the series limit. It rejects unless all are stored completely. */
  importPartition(partition: Partition, fragments: AsyncIterable<Fragment>): Promise<ImportReceipt>;
}

/** Deletes samples on request. */
export interface Deleter {
  /**
   * Deletes the samples that were written before the call. Samples that are written after it has resolved are kept, whatever their
   * timestamps. The last value of a series becomes its newest remaining sample, and a series without samples is removed. A series
   * that remains may keep the kind of a deleted sample. The space may be freed only by a later `Maintenance.pack`.
   * A series whose remaining samples are all older than the cutoff of the last trim may be removed before the next trim.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID, and then nothing is deleted; STORE_UNAVAILABLE, and then some of it may be: call it again
   */
  deleteSamples(deletion: Deletion): Promise<void>;
  /** Drops what this process has cached about the series of hosts, after another process has deleted from the same data. */
  forgetSeries(): void;
}

/** The periodic work on a store. */
export interface Maintenance {
  /**
   * Removes whole blocks that end at or before `beforeMs`, and series and hosts whose last sample is older. A host that has
   * only metadata is removed if the metadata is older or, in a store that expires data by itself, when it expires.
   */
  trim(beforeMs: number): Promise<TrimResult>;
  /**
   * Packs the blocks that ended at or before `closedBeforeMs`, which does not change what reads return. A block that would not
   * shrink is left unchanged and is not counted. A store that does not pack returns zeros. Calls may overlap with each other
   * and with all other methods.
   *
   * @throws {StoreError} STORE_UNAVAILABLE; what was packed by then stays packed
   */
  pack(closedBeforeMs: number): Promise<PackResult>;
  /**
   * Verifies the checksums of all stored data at a limited rate, while the store stays in use. A concurrent call shares the
   * running verification. It verifies no bytes if the underlying storage verifies itself or has no checksums.
   *
   * @throws {StoreError} STORE_UNAVAILABLE if the verification cannot continue
   */
  verify(options?: VerifyOptions): Promise<VerifyResult>;
}

/** Reports lost samples. */
export interface LossReporter {
  /**
   * Lists the losses that the store has detected. Each keeps its id while the store has it.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  lossRecords(): Promise<readonly Loss[]>;
  /**
   * Stops reporting a loss, after its samples have been restored or given up. Readable samples are kept. An unknown id is ignored.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  endLoss(id: string): Promise<void>;
}

/** Reports the size and the health of a store. */
export interface StatsReporter {
  stats(): Promise<StoreStats>;
}

/** A store with all members, as each of mon's stores is. Only its owner gets this interface; other code gets the ones that it uses. */
export interface CompleteStore
  extends Appender,
    Querier,
    HostReader,
    MetadataAppender,
    Inventory,
    QueryShortcuts,
    UsageReader,
    PartitionExporter,
    PartitionImporter,
    Deleter,
    Maintenance,
    LossReporter,
    StatsReporter,
    AsyncDisposable {
  /** Names the kind of store in logs and metrics: "memory", "level", "redis". */
  readonly kind: string;
  /**
   * Tracks which time ranges have changed. If the object is replaced, anything may have changed. It is undefined if other
   * processes write to the same data.
   */
  readonly changes: ChangeLog | undefined;
  /** @throws {StoreError} STORE_LOCKED, STORE_UNUSABLE, STORE_VERSION_UNKNOWN, STORE_UNAVAILABLE */
  open(): Promise<void>;
  /** Finishes writes under way and frees all resources. Idempotent, safe before `open`. */
  close(): Promise<void>;
  /**
   * Changes the limits for later writes. Omitted limits keep their values. The change is not persisted, so a new store object
   * starts with the limits of its options.
   *
   * @throws {RangeError} when one is out of range, and then nothing has changed
   */
  configure(limits: StoreLimits): void;
}

/** The members that a {@link MetricStore} may lack. */
type OptionalProperty = "changes" | "writesColumns" | "importsColumns";
type OptionalMethod =
  | ("select" | "usage" | "exportChunks" | "fingerprints" | "verify" | "isLatestCostly")
  | (keyof QueryShortcuts | keyof Deleter | keyof LossReporter);

type OptionalMembers = Partial<Pick<CompleteStore, OptionalMethod>> & {
  readonly [Name in OptionalProperty]?: CompleteStore[Name] | undefined;
};

/**
 * A store of metric samples. Fragments are content-addressed, so a write needs no prior read and is idempotent. Readers fold
 * conflicting values (R4), so every store returns the same result regardless of arrival order.
 *
 * The lifecycle is `new` → `open()` → in use → `close()`. Calls on a store that is not open throw {@link StoreError}
 * `STORE_NOT_OPEN`. All methods may be called concurrently. Every read that starts after a write has resolved sees its
 * fragments.
 *
 * `selectSamples`, the functions for backups and the conformance suite also work with a store that lacks the optional members.
 */
export interface MetricStore extends Omit<CompleteStore, OptionalProperty | OptionalMethod>, OptionalMembers {
  /** Whether `Querier.select` supports `withFlags`. Otherwise `selectSamples` gets flags from `HostReader.read`. */
  readonly selectsFlags?: boolean | undefined;
}
