import type { LabelTally } from "./catalogue/label-tally.ts";
import type { ChangeLog } from "./change-log.ts";
import type { Fragment } from "./fragment/fragment.ts";
import type { CompiledMatchers, Matcher } from "./matcher/matcher.ts";
import type { SeriesColumn, SeriesRun } from "./read/columns.ts";
import type { ReducedBlock, Reduction } from "./read/reduction.ts";
import type { Sample, Series } from "./sample/sample.ts";
import type { TimeRange } from "./sample/time-range.ts";

/**
 * How safe a copy is; each value includes the promises of those before it. `queued`: in a queue, on its way to a store, and
 * not in answers yet; a store itself never returns it. `memory`: lost with the store's process. `process`: survives the store's
 * process, not its machine. `fsync`: on stable storage.
 */
export type Durability = "queued" | "memory" | "process" | "fsync";

/**
 * The result of writing one fragment.
 *
 * A host may have so many active series (`maxSeriesPerHost`), and 10 times as many including those that have ended. A series
 * has ended when its last value is a stale marker from before the fragment's timestamp, or is more than 4 hours older.
 * Beyond that the samples of series that it has go on being stored,
 * and those of new ones are refused: `refusedSamples` are their places in the fragment's bytes, from 0, rising. It is
 * absent, never empty, when no sample was refused for that. What is left of such a fragment is stored as a fragment of
 * its own, of another id; writing the whole again stores nothing more, unless the host has room by then.
 */
export type WriteFate =
  /** It is stored, now or before, but for the samples refused, in `copies` copies of at least `durability`. */
  | {
      readonly status: "stored";
      readonly durability: Durability;
      readonly copies: number;
      /** Samples of series beyond the host's limit: never all of them. */
      readonly refusedSamples?: readonly number[];
    }
  /** It may or may not be stored; write it again after `retryDelayMs`. */
  | { readonly status: "retry"; readonly reason: string; readonly retryDelayMs: number }
  /** Nothing of it will be stored. */
  | {
      readonly status: "rejected";
      readonly reason: string;
      /** All samples, when each is of a series beyond the host's limit; absent when the bytes are no fragment. */
      readonly refusedSamples?: readonly number[];
    };

/** Which series are meant. All conditions must hold. */
export interface SeriesSelector {
  /** Hosts by id; absent for all. */
  readonly hostIds?: readonly string[];
  readonly matchers?: readonly Matcher[];
  /** Only series that may have samples in this range. A store may name more of them, never fewer. */
  readonly range?: TimeRange;
  /** Ends the search with the signal's reason, also while it has found nothing yet. */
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
  /** Which series; absent for all. Must not change its mind. */
  readonly wants?: (series: Series) => boolean;
  /**
   * How old the answer may be, in milliseconds: a store with copies that lag behind may answer from one of these. Absent, or
   * 0, for what is newest.
   */
  readonly ageMsMax?: number;
  /** Ends the read with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** Samples that a slice of a read may hold, but for those of its last instant: bounds what a reader holds at a time. */
export const sliceSamplesMax = 262_144;

/** A stretch of an answer. Slices of one read do not overlap and rise in time. */
export interface ColumnSlice extends TimeRange {
  /** Series that have samples in this slice. */
  readonly columns: readonly SeriesColumn[];
  /** Instants at which fragments disagreed on a series. */
  readonly conflicts: number;
  /** What is missing from this slice and why, as text; empty when it is whole. */
  readonly missing: readonly string[];
  /** How old it may be, in milliseconds, where {@link ReadRequest.ageMsMax} let it; absent when it is what was newest. */
  readonly ageMs?: number;
}

/** Which samples to read, of any number of hosts. */
export interface SampleSelector extends SeriesSelector {
  readonly range: TimeRange;
  /** Lets the store leave out samples; one that ignores it is right, too. */
  readonly reduction?: Reduction | undefined;
  /** Selects blocks that are read from another copy. A store that could reduce such a block may name it in `reduced` only. */
  readonly omits?: ((block: Partition) => boolean) | undefined;
}

/** What a host has of what was selected. */
export interface HostRuns {
  readonly hostId: string;
  /** Those that have samples in the range, each once and whole. */
  readonly runs: readonly SeriesRun[];
  /** Of a store that keeps copies: the blocks that it may have reduced. Only equal ones can be folded with those of another. */
  readonly reduced?: readonly ReducedBlock[] | undefined;
  /** What is missing and why, as text; empty when nothing is. */
  readonly missing: readonly string[];
}

/** The series of most hosts, counted by label. */
export interface LabelCounts {
  /** No two of its series have the same labels in PromQL. It is the caller's. */
  readonly tally: LabelTally;
  /** The hosts that are not counted, because their series may have the labels of others. Those of rules are among them. */
  readonly otherHostIds: readonly string[];
}

/** Which series to report the usage of. */
export interface UsageSelector extends Omit<SeriesSelector, "range"> {
  /** The present, in milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/** What a series costs. A store may judge the two days by whole blocks or files. */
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
}

/** The usage of one host's series. An entry without series, whose id may be empty, only says what is missing. */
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
  /** The host's newest instant. */
  readonly lastSeenMs: number;
  /** One for each series, by series key. */
  readonly samples: readonly LatestSample[];
}

/** Which hosts to list. */
export interface HostsRequest {
  /** Only ids that start with this. */
  readonly prefix?: string;
  /** Only ids after this one. */
  readonly after?: string;
  /** At most so many; at least 1. */
  readonly limit: number;
  /** A store may leave out hosts whose newest instant is before this one. */
  readonly seenSinceMs?: number;
  /** A store may leave out hosts that have no series that matches. */
  readonly matchers?: readonly Matcher[];
}

/** A host that has data or metadata. */
export interface HostEntry {
  readonly hostId: string;
  /** Its newest instant; 0 when it has metadata only. */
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

/** What an import has made durable. */
export interface ImportReceipt {
  readonly fragments: number;
  readonly durability: Durability;
}

/** What a trim removed. */
export interface TrimResult {
  /** Everything before this instant is gone. */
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
  /** What they took before, in bytes as the store counts them. */
  readonly bytesBefore: number;
  /** What they take now. */
  readonly bytesAfter: number;
}

/** Limits that can be changed while a store is open. */
export interface StoreLimits {
  /** Active series that a host may have before new ones are refused; at least 1. Those that it has stay, were they more. */
  readonly maxSeriesPerHost?: number;
  /** The same for series with a label `instance`, which one exporter may have for a whole cluster. */
  readonly maxSeriesPerSource?: number;
}

/** Options of a verification. */
export interface VerifyOptions {
  /** Bytes read in a second at most, so that others have the disk too; 8 MiB by default. */
  readonly bytesPerSecondMax?: number;
  /** Ends it with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** The result of a verification. */
export interface VerifyResult {
  /** Bytes whose checksums were verified. */
  readonly bytes: number;
  /** What it found damaged, as text; reads name it from then on. */
  readonly damage: readonly string[];
}

/** Statistics of a store. */
export interface StoreStats {
  readonly hosts: number;
  readonly series: number;
  /**
   * Active series that hosts have beyond their limit: by an import, a lower limit, ended series that resumed, or writers that did
   * not know of each other (R28).
   */
  readonly seriesOverLimit: number;
  /** Bytes on disk or in memory, estimated. */
  readonly bytes: number;
  /** Instants at which fragments were seen to disagree, since the store was opened. */
  readonly conflicts: number;
  /** What is damaged, as text; empty when nothing is. */
  readonly damage: readonly string[];
  /** What about the set-up puts data at risk, as text; absent when nothing does. */
  readonly warnings?: readonly string[];
  /** Why writes are refused now, as text; absent when they are taken. */
  readonly unavailable?: string;
  /** Absent in a store that does not keep its samples in segments. */
  readonly segments?: {
    /** 3, or 2 while the store has to stay readable by earlier releases and writes chunks instead of segments. */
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

/**
 * A store of metric samples, as brokers use one. Fragments are content-addressed: writing is blind, repeating changes
 * nothing, and readers fold (R4), so that every store gives the same answer whatever the order of arrival.
 *
 * Life: `new` → `open()` → in use → `close()`. Calls outside throw {@link StoreError} `STORE_NOT_OPEN`. All methods may
 * be called concurrently. A fragment is in the answers of every read that begins after its write has resolved.
 */
export interface MetricStore extends AsyncDisposable {
  /** Names the kind of store in logs and metrics: "memory", "level", "redis". */
  readonly kind: string;
  /** The durability of an acknowledged write. */
  readonly durability: Durability;

  /**
   * When samples that reads give have changed. Another object says that anything may have. Absent when others write to the same data.
   */
  readonly changes?: ChangeLog | undefined;
  /** Whether {@link MetricStore.select} finds the last values of some series with less work than {@link MetricStore.latest}. */
  readonly isLatestCostly?: boolean | undefined;

  /** @throws {StoreError} STORE_LOCKED, STORE_UNUSABLE, STORE_VERSION_UNKNOWN, STORE_UNAVAILABLE */
  open(): Promise<void>;
  /** Finishes writes under way and frees all resources. Idempotent, safe before `open`. */
  close(): Promise<void>;

  /**
   * Writes fragments. Does not reject when one of them fails: its {@link WriteFate} says so. One whose time is no whole
   * millisecond that a `Date` can hold is rejected, as is one whose bytes are not canonical.
   *
   * @param fragments - not used after the promise has settled, nor are their bytes
   * @returns one fate for each fragment, in order
   */
  write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]>;

  /** The series that match, host by host in order of id. @throws {StoreError} STORE_MATCHER_INVALID */
  series(selector: SeriesSelector): AsyncIterable<HostSeries>;
  /**
   * The samples of one host, in slices of at most {@link sliceSamplesMax} samples, plus those of the last instant. The
   * store reads as slices are asked for, and frees what it holds when the reader stops.
   */
  read(request: ReadRequest): AsyncIterable<ColumnSlice>;
  /**
   * The samples of all series that match, host by host, each host whole. For many hosts it takes a fraction of what a
   * {@link MetricStore.read} of each does. Absent where it would not: `selectSamples` gives the same from any store.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID
   */
  select?(selector: SampleSelector): AsyncIterable<HostRuns>;
  /**
   * The usage of the series that match, host by host in order of id, from indexes: its cost depends little on the number of samples.
   * `selectUsage` gives the same from any store.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID
   */
  usage?(selector: UsageSelector): AsyncIterable<HostUsage>;
  /**
   * The last values of hosts, in the order asked; hosts without data are left out. Answered from a kept index.
   *
   * @param matchers - what the caller goes by: series may be left out that do not match, and hosts that have none that does
   */
  latest(hostIds: readonly string[], matchers?: CompiledMatchers): Promise<readonly HostLatest[]>;
  /** Hosts by id. */
  hosts(request: HostsRequest): Promise<readonly HostEntry[]>;
  /** Metrics by name. @throws {StoreError} STORE_MATCHER_INVALID */
  metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]>;
  /** Counts series by label without listing them. It is absent, or gives undefined, where the store has no index for that. */
  labelCounts?(signal?: AbortSignal): Promise<LabelCounts | undefined>;
  /** Sets metadata of a host; keys not named stay as they are. */
  setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void>;

  /**
   * Removes whole blocks that end at or before `beforeMs`, and series and hosts whose last sample is before it. A host that
   * has metadata only goes when that was set last before it, or, where data expires by itself, when it expires.
   */
  trim(beforeMs: number): Promise<TrimResult>;
  /**
   * Deletes the samples that were written before the call. Samples that are written after it has resolved are kept, whatever their
   * timestamps. The last value of a series becomes its newest remaining sample, and a series without samples is removed. The
   * space may be freed only by a later {@link MetricStore.pack}.
   *
   * @throws {StoreError} STORE_MATCHER_INVALID, and then nothing is deleted; STORE_UNAVAILABLE, and then some of it may be: call it again
   */
  deleteSamples?(deletion: Deletion): Promise<void>;
  /** Drops what this process has cached about the series of hosts, after another process has deleted from the same data. */
  forgetSeries?(): void;
  /**
   * Packs blocks that ended at or before `closedBeforeMs`. What is read does not change. A block that gained nothing
   * stays as it is and is not counted; a store that gains nothing by packing answers zeros. Calls may overlap with each
   * other and with everything else.
   *
   * @throws {StoreError} STORE_UNAVAILABLE; what was packed by then stays packed
   */
  pack(closedBeforeMs: number): Promise<PackResult>;
  /** Partitions that have data, in no given order. */
  partitions(): AsyncIterable<Partition>;
  /**
   * Fragments that hold all of a partition, by instant. A packed block's are made from its columns: they are not
   * those that were written, but a store that imports them reads the same.
   *
   * @throws {StoreError} STORE_CORRUPT, naming what is missing, after all that can be read, when some cannot
   */
  exportPartition(partition: Partition): AsyncIterable<Fragment>;
  /** Writes fragments of a partition, whatever the host's limit of series. Rejects unless all are stored whole. */
  importPartition(partition: Partition, fragments: AsyncIterable<Fragment>): Promise<ImportReceipt>;

  stats(): Promise<StoreStats>;
  /**
   * Sets limits for what comes from now on; those not named stay as they are. It is not kept: a store that is opened again
   * has those that it is made with.
   *
   * @throws {RangeError} when one is out of range, and then nothing has changed
   */
  configure(limits: StoreLimits): void;
  /**
   * Verifies the checksums of all that is stored, slowly, beside everything else; one at a time, and a second call shares
   * the first's. Absent where the store's medium does that, or has none.
   *
   * @throws {StoreError} STORE_UNAVAILABLE when it cannot go on
   */
  verify?(options?: VerifyOptions): Promise<VerifyResult>;
}
