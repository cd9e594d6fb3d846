import { setTimeout as delay, setImmediate as nextTurn } from "node:timers/promises";
import { nextBackgroundTurn, nextQueryTurn } from "@mon/base/node";
import {
  blockStart,
  type ColumnSlice,
  type CompiledMatchers,
  type Deletion,
  type Durability,
  type Fragment,
  type HostEntry,
  type HostLatest,
  type HostRuns,
  type HostSeries,
  type MetricEntry,
  type Partition,
  type ReadRequest,
  type SampleSelector,
  type SeriesSelector,
  StoreError,
  type TimeRange,
  type WriteFate,
} from "@mon/store";
import type { ChecksumRequest, SeriesDictionary } from "@mon/store/internal";
import {
  allTime,
  BaseStore,
  ChangeLog,
  ConflictGuard,
  type DamagedPart,
  type DeleteMark,
  type Expiry,
  type ExportedChunk,
  type HostsRequest,
  type HostUsage,
  type ImportReceipt,
  isHostId,
  type LabelCounts,
  type LatestControl,
  type Loss,
  latestOfHosts,
  listMatchingHosts,
  type MemoryAccount,
  type PackResult,
  type Piece,
  type PieceName,
  payloadBytesOf,
  type SeriesTarget,
  type SnapshotRequest,
  type StoreLimits,
  type StoreSnapshot,
  type TrimResult,
  type UsageSelector,
  type VerifyOptions,
  type VerifyResult,
  type WriteScreen,
  withDamage,
} from "@mon/store/internal";
import type { Backend } from "./backend.ts";
import { fingerprintsOf } from "./checksums/fingerprints.ts";
import type { Contents } from "./contents.ts";
import { ContentsKeeper, type LevelStoreLogger } from "./contents-keeper.ts";
import type { DiskHealth } from "./disk-progress.ts";
import { restOfPiece } from "./expiry/piece-expiry.ts";
import { failureOf } from "./failure.ts";
import { type LevelStoreOptions, resolveOptions } from "./options.ts";
import { exportChunks } from "./partitions/chunk-export.ts";
import { damagedParts, listLosses, lostRanges, partWithLoss } from "./partitions/damaged-parts.ts";
import {
  type ExportDeps,
  exportPartition,
  exportPieces,
  storedChecksum,
} from "./partitions/partition-export.ts";
import { listPartitions } from "./partitions/partition-list.ts";
import type { NamedPieces, RemovalResult } from "./partitions/removal.ts";
import { literalsOf } from "./query/part-filter.ts";
import { Reads } from "./reads.ts";
import { latestWithRetired } from "./retirement/retired-reads.ts";
import { type DiskUsage, diskUsageMeter, type LevelStoreStats, statsOf } from "./stats.ts";
import { ChunkMaker } from "./threads/chunk-maker.ts";

/** The collaborators and options that all back ends have. `LevelStoreDeps` documents them. */
export interface EngineStoreDeps {
  readonly now: () => number;
  readonly logger?: LevelStoreLogger;
  readonly wait?: (ms: number, signal: AbortSignal) => Promise<void>;
  readonly maker?: ChunkMaker;
  readonly retentionMs?: () => number;
  readonly expiry?: () => Expiry | undefined;
  readonly options?: LevelStoreOptions;
}

type State = "new" | "opening" | "open" | "closing" | "closed";

/** Instant queries read the last values of this much time by default. */
const recentMs = 300_000;
/** The size of one batch of evicted hosts that are read back. */
const readBackMax = { hosts: 256, series: 16_384 } as const;
/** Fragments that an import writes at once. */
const importFragments = 500;

/** The default read rate of a verification: a tenth of a slow disk's throughput. */
const verifyBytesPerSecond = 8 * 1024 * 1024;

/**
 * A store on a {@link Backend}: what is written goes to a journal, and from there to segments. If the back end fails, writes return
 * `retry`, and the store reopens it with back-off.
 */
export abstract class EngineStore extends BaseStore {
  abstract readonly durability: Durability;
  override readonly importsColumns: boolean = true;
  override readonly writesColumns: boolean = true;
  readonly selectsFlags: boolean = true;
  readonly #deps: EngineStoreDeps;
  readonly #options: Required<LevelStoreOptions>;
  readonly #maker: ChunkMaker;
  #state: State = "new";
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  readonly #keeper: ContentsKeeper;
  readonly #diskUsage: () => Promise<DiskUsage | undefined>;
  readonly #guard: ConflictGuard;
  #conflicts = 0;
  #changes = new ChangeLog();
  /** The contents that {@link #changes} refers to. */
  #changesOf: Contents | undefined;
  /** The id of the expiry that {@link #changes} has last seen. */
  #expiryId: string | undefined;
  /** The current limits, from the options or from `configure`. */
  #limits: StoreLimits;
  #verification: Promise<VerifyResult> | undefined;
  /** Aborted when the store is closed. */
  readonly #closed = new AbortController();

  /** @throws {RangeError} when an option is out of range */
  constructor(deps: EngineStoreDeps, backend: Backend) {
    super();
    this.#deps = deps;
    this.#options = resolveOptions(deps.options);
    this.#limits = limitsOf(this.#options);
    this.#maker = deps.maker ?? new ChunkMaker();
    const { now, logger, wait = waitWithTimer } = deps;
    this.#keeper = new ContentsKeeper({
      backend,
      now,
      logger,
      wait,
      maker: this.#maker,
      options: this.#options,
      retentionMs: deps.retentionMs ?? (() => Number.POSITIVE_INFINITY),
      expiry: deps.expiry ?? (() => undefined),
      limits: () => this.#limits,
      closed: this.#closed.signal,
      others: {
        onChange: (samples) => (samples === undefined ? this.changes.noteAll() : this.changes.note(samples)),
        onDelete: (ended) => void this.#guard.whileDeleting({ selectors: [[]], range: allTime }, () => ended),
      },
    });
    this.#guard = new ConflictGuard({ select: (selector) => this.select(selector), now });
    this.#diskUsage = diskUsageMeter(this.#keeper);
  }

  /**
   * Identifies the directory's data. An emptied directory gets a new id. It is available from `open` on, even after `close`.
   *
   * @throws {StoreError} STORE_NOT_OPEN before `open`
   */
  get storeId(): string {
    const { storeId } = this.#keeper;
    if (storeId === undefined) throw notOpen(this.#state);
    return storeId;
  }

  /**
   * Opens the directory, checks that no acknowledged data is missing, and loads the catalogue. A directory that is readable but
   * not writable opens too, and writes return `retry` until that changes.
   *
   * @throws {StoreError} STORE_LOCKED, STORE_UNUSABLE, STORE_VERSION_UNKNOWN, STORE_CORRUPT, STORE_UNAVAILABLE
   */
  open(): Promise<void> {
    if (this.#state !== "new") {
      const reason = `the store is ${this.#state}: a store opens once`;
      return Promise.reject(new StoreError("STORE_NOT_OPEN", reason));
    }
    this.#state = "opening";
    this.#opening = this.#open();
    return this.#opening;
  }

  async #open(): Promise<void> {
    try {
      await this.#keeper.open();
    } catch (error) {
      this.#state = "closed";
      throw error;
    }
    this.#state = "open";
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    // The caller of `open` handles its failure.
    await this.#opening?.catch(() => {});
    if (this.#state !== "open") {
      this.#state = "closed";
      return;
    }
    this.#state = "closing";
    this.#closed.abort();
    await this.#verification?.catch(() => {});
    await this.#keeper.close();
    if (this.#deps.maker === undefined) await this.#maker.close();
    this.#state = "closed";
  }

  /** For mon's intake, which looks up scraped series before it writes them. It is not part of the API. */
  dictionaryOf(hostId: string): SeriesDictionary | undefined {
    return this.#keeper.contents?.catalogue.host(hostId)?.dictionary;
  }

  async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    const peers = this.#keeper.contents?.peers;
    if (peers !== undefined && fragments.some(({ conflictCheck }) => conflictCheck !== undefined)) {
      // Another process may have stored a value. Most writes are worth more than that check, if it cannot be made.
      const failure = await peers.catchUp().catch((error: unknown) => this.#readFailure(error));
      if (failure instanceof Error && fragments.some(({ conflictCheck }) => conflictCheck === "always")) {
        this.#assertOpen();
        return fragments.map(() => this.#retry(failure.message));
      }
    }
    return this.#guard.write(fragments, (some, screen) => this.#write(some, true, screen));
  }

  async #write(
    fragments: readonly Fragment[],
    isLimited: boolean,
    screen?: WriteScreen,
  ): Promise<readonly WriteFate[]> {
    this.#assertOpen();
    if (fragments.length === 0) return [];
    const { contents, refusal, reserve } = this.#keeper;
    reserve?.checkIfDue();
    if (refusal !== undefined || contents === undefined)
      return fragments.map(() => this.#retry(refusal ?? "the directory is being opened"));
    // A flush may take some of the fragments before the write has ended.
    contents.writeTimes.note(fragments, this.#deps.now());
    try {
      return await contents.writer.write(fragments, isLimited, (reason) => this.#retry(reason), screen);
    } finally {
      contents.writeTimes.note(fragments, this.#deps.now());
      this.changes.note(fragments);
    }
  }

  /** The log is replaced when the directory is reopened, because writes that returned `retry` may have become visible. */
  get changes(): ChangeLog {
    const { contents } = this.#keeper;
    if (this.#changesOf !== contents) {
      this.#changesOf = contents;
      this.#changes = new ChangeLog();
    }
    const expiryId = this.#deps.expiry?.()?.id;
    if (expiryId !== this.#expiryId) this.#changes.noteAll();
    this.#expiryId = expiryId;
    return this.#changes;
  }

  /** @returns undefined if the writes of other processes are not all known */
  override async askChanges(): Promise<ChangeLog | undefined> {
    try {
      await this.#keeper.contents?.peers?.catchUp();
    } catch {
      return undefined;
    }
    return this.changes;
  }

  #retry(reason: string): WriteFate {
    const retryDelayMs = this.#keeper.outage?.retryDelayMs ?? this.#options.reopenDelayMsMin;
    return { status: "retry", reason, retryDelayMs };
  }

  async *series(selector: SeriesSelector): AsyncGenerator<HostSeries> {
    const reads = await (selector.skipsUnreachable ? this.#partialReads() : this.#reads());
    try {
      yield* reads.series(selector);
    } catch (error) {
      selector.signal?.throwIfAborted();
      throw this.#readFailure(error);
    }
  }

  override async targets(selector: SeriesSelector): Promise<readonly SeriesTarget[] | undefined> {
    const reads = await this.#shortcutReads();
    try {
      return await reads?.targets(selector);
    } catch (error) {
      selector.signal?.throwIfAborted();
      throw this.#readFailure(error);
    }
  }

  override async labelValues(
    label: string,
    selector: SeriesSelector,
  ): Promise<readonly string[] | undefined> {
    const reads = await this.#shortcutReads();
    try {
      return await reads?.labelValues(label, selector);
    } catch (error) {
      selector.signal?.throwIfAborted();
      throw this.#readFailure(error);
    }
  }

  async *read(request: ReadRequest): AsyncGenerator<ColumnSlice> {
    const reads = await this.#partialReads();
    request.signal?.throwIfAborted();
    if (!isHostId(request.hostId)) return;
    try {
      for await (const slice of reads.columns(request)) {
        this.#assertOpen();
        this.#conflicts += slice.conflicts;
        yield slice;
      }
    } catch (error) {
      request.signal?.throwIfAborted();
      throw this.#readFailure(error);
    }
  }

  /** The samples of all series that match, host by host. */
  override async *select(selector: SampleSelector): AsyncGenerator<HostRuns> {
    const reads = await this.#partialReads();
    try {
      for await (const hosts of reads.select(selector)) {
        for (let i = 0; i < hosts.length; i++) {
          this.#assertOpen();
          selector.signal?.throwIfAborted();
          this.#conflicts += hosts[i]!.conflicts ?? 0;
          yield hosts[i]!;
        }
      }
    } catch (error) {
      selector.signal?.throwIfAborted();
      throw this.#readFailure(error);
    }
  }

  override async snapshot(request: SnapshotRequest): Promise<StoreSnapshot | undefined> {
    return await (await this.#shortcutReads())?.snapshot(request);
  }

  /**
   * Returns, for each host, one checksum for each period, without decoding segments. Two stores with equal checksums have the same
   * samples. A period with unconverted chunks, fresh deletes, damage, or segments of an earlier release has `unknownChecksum`. Such
   * segments are then rewritten in the background.
   */
  async checksums(request: ChecksumRequest): Promise<BigUint64Array> {
    const reads = await this.#reads();
    try {
      return await reads.checksums(request);
    } catch (error) {
      request.signal?.throwIfAborted();
      throw this.#readFailure(error);
    }
  }

  override async *usage(selector: UsageSelector): AsyncGenerator<HostUsage> {
    const reads = await this.#partialReads();
    try {
      yield* reads.usage(selector);
    } catch (error) {
      selector.signal?.throwIfAborted();
      throw this.#readFailure(error);
    }
  }

  /** The last values of evicted hosts have to be read back, which costs as much as finding about twenty hosts in the indexes. */
  override isLatestCostly(atMs: number, hostIds?: readonly string[]): boolean {
    const { catalogue, peers } = this.#keeper.contents ?? {};
    if (catalogue === undefined) return false;
    // A selection of samples can be partial, where the last values would fail.
    if (peers?.isCutOff) return true;
    const { evicted, hostsInMemory } = catalogue;
    if (evicted.size <= readBackMax.hosts && evicted.series <= readBackMax.series) return false;
    const range = { ...allTime, startMs: atMs - recentMs };
    const recent = hostIds?.filter((hostId) => evicted.isWithin(hostId, range)) ?? evicted.within(range);
    return (
      recent.length > Math.max(readBackMax.hosts, hostsInMemory / 20) ||
      recent.reduce((sum, hostId) => sum + evicted.get(hostId)!.series, 0) > readBackMax.series
    );
  }

  async latest(
    hostIds: readonly string[],
    matchers?: CompiledMatchers,
    sinceMs?: number,
    control?: LatestControl,
  ): Promise<readonly HostLatest[]> {
    const { catalogue, retired } = await this.#current();
    const { stored } = retired;
    const { evicted } = catalogue;
    const names = literalsOf(matchers?.onSeries.filter(({ label }) => label === "__name__") ?? []);
    // Rules select the metrics of several kinds of senders. For most of them, no evicted host needs to be read.
    const mayMatch = names === undefined || [...names].some((name) => evicted.metrics.has(name));
    const range = sinceMs === undefined ? undefined : { startMs: sinceMs, endMs: Number.POSITIVE_INFINITY };
    const wanted = hostIds.filter(
      (hostId) => !evicted.has(hostId) || (mayMatch && evicted.isWithin(hostId, range)),
    );
    const listed = await latestOfHosts(catalogue, wanted, nextQueryTurn, stored, matchers, sinceMs, control);
    return await latestWithRetired(retired, listed, hostIds, matchers, sinceMs, control);
  }

  async hosts(request: HostsRequest): Promise<readonly HostEntry[]> {
    const { catalogue, stored } = await this.#current();
    return listMatchingHosts(catalogue, request, stored);
  }

  async metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]> {
    const reads = await this.#reads();
    try {
      return await reads.metrics(selector);
    } catch (error) {
      selector.signal?.throwIfAborted();
      throw this.#readFailure(error);
    }
  }

  override async labelCounts(signal?: AbortSignal, memory?: MemoryAccount): Promise<LabelCounts> {
    const reads = await this.#reads();
    try {
      return await reads.labelCounts(signal, memory);
    } catch (error) {
      signal?.throwIfAborted();
      throw this.#readFailure(error);
    }
  }

  async setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    await this.#writable().setMetadata(hostId, metadata);
  }

  /** @param seriesBeforeMs - an earlier cutoff for series and hosts, in a store that has no chunks. It is not part of the API. */
  async trim(beforeMs: number, seriesBeforeMs: number = beforeMs): Promise<TrimResult> {
    try {
      return await this.#freeSpace((contents) => contents.trimmer.trim(beforeMs, seriesBeforeMs));
    } finally {
      this.changes.noteAll();
    }
  }

  /**
   * Runs maintenance that only one back end has. It may use the reserve, and may change any samples.
   *
   * @throws {StoreError} STORE_NOT_OPEN, STORE_UNAVAILABLE
   */
  protected async maintain<T>(work: (contents: Contents) => Promise<T>): Promise<T> {
    try {
      return await this.#freeSpace(work);
    } catch (error) {
      throw this.#readFailure(error);
    } finally {
      this.changes.noteAll();
    }
  }

  /** The contents as this process knows them now; undefined while they are not open. */
  protected get contents(): Contents | undefined {
    return this.#keeper.contents;
  }

  /**
   * Hides the samples immediately. The delete is atomic across a crash. Chunks in the range are converted first, and the next
   * {@link pack} rewrites the affected segments.
   *
   * @param mark - becomes {@link deleteMark}; a second call with the same mark deletes nothing
   * @param onBegun - with a mark, is called as soon as the delete is certain to complete, even across a crash, and to keep all
   * writes that follow. It is not called if there is nothing to do.
   * @throws {StoreError} STORE_MATCHER_INVALID; STORE_UNAVAILABLE, also while the directory has to stay in format 2
   */
  async deleteSamples(deletion: Deletion, mark?: DeleteMark, onBegun?: () => void): Promise<void> {
    try {
      await this.#guard.whileDeleting(deletion, () =>
        this.#freeSpace(({ deleter }) => deleter.delete(deletion, mark, onBegun)),
      );
    } catch (error) {
      throw this.#readFailure(error);
    } finally {
      this.changes.noteAll();
    }
  }

  /** The mark of the last complete delete that had one. @throws {StoreError} STORE_NOT_OPEN; STORE_UNAVAILABLE while it is reopened */
  get deleteMark(): DeleteMark | undefined {
    return this.#readable().deleter.mark;
  }

  /**
   * Converts chunks to segments and does the merges that are due, in the background thread. The journal is flushed first when all of
   * its reports have ended, or have been there for `generationAgeMs`.
   *
   * @returns what was flushed, converted and merged since the last call, also in the background
   * @throws {StoreError} STORE_UNAVAILABLE; what was merged by then stays merged
   */
  async pack(closedBeforeMs: number): Promise<PackResult> {
    try {
      return await this.#freeSpace((contents) => contents.pack(closedBeforeMs));
    } catch (error) {
      throw this.#readFailure(error);
    }
  }

  /** In the order of `comparePartitions`; when one is given, only those after it. */
  async *partitions(after?: Partition): AsyncGenerator<Partition> {
    const { database, journal, segments } = await this.#current();
    const generations = [...journal.head.all];
    // Without a snapshot, a partition could be converted after the segments were pinned and before its chunks are listed.
    await using snapshot = database.snapshot();
    using pinned = segments.pin();
    yield* listPartitions({ database, snapshot, generations, segments: pinned.segments }, after);
  }

  /** @throws {StoreError} STORE_CORRUPT after all readable fragments, when some are not */
  exportPartition(partition: Partition): AsyncGenerator<Fragment> {
    return this.#export(partition, exportPartition);
  }

  /**
   * Yields a partition in the form in which it is copied to other stores: the segments' samples as new chunks, unconverted
   * chunks as they are, and the journal's samples as fragments in time order.
   *
   * @param among - the only pieces that the caller needs; others may be left out
   * @throws {StoreError} STORE_CORRUPT after all readable pieces, when some are not
   */
  pieces(partition: Partition, among?: readonly PieceName[]): AsyncGenerator<Piece> {
    return this.#export(partition, (deps) => exportPieces(deps, partition, among));
  }

  override async *exportChunks(partitions: readonly Partition[]): AsyncGenerator<ExportedChunk> {
    for (const partition of partitions)
      yield* withDamage(partition, () => this.#export(partition, exportChunks));
  }

  override fingerprints(partitions: readonly Partition[]): Promise<readonly (string | undefined)[]> {
    return fingerprintsOf((request) => this.checksums(request), partitions, this.#deps.expiry?.());
  }

  async *#export<Part>(
    partition: Partition,
    parts: (deps: ExportDeps, partition: Partition) => AsyncGenerator<Part>,
  ): AsyncGenerator<Part> {
    const { database, journal, merger, segments, partitionCache } = await this.#current();
    if (!isHostId(partition.hostId)) return;
    let damage: string | undefined;
    const deps = {
      database,
      head: journal.head,
      chunkFilter: merger.chunkFilter,
      segments,
      partitionCache,
      maxSliceSamples: this.#options.maxSliceSamples,
      onDamage: (reason: string): void => {
        damage ??= reason;
      },
    };
    yield* parts(deps, partition);
    if (damage !== undefined)
      throw new StoreError("STORE_CORRUPT", `the partition cannot be read in full: ${damage}`);
  }

  /**
   * The checksum of a partition's samples (R26), from a cache. It is undefined unless a single segment has all of them.
   *
   * @param breathe - called now and then while checksums are computed
   */
  async cachedChecksum(
    partition: Partition,
    breathe: () => Promise<void> = nextTurn,
  ): Promise<string | undefined> {
    const { database, journal, merger, segments, partitionCache } = await this.#current();
    if (!isHostId(partition.hostId)) return undefined;
    return await storedChecksum(
      { database, head: journal.head, chunkFilter: merger.chunkFilter, segments, partitionCache },
      partition,
      breathe,
    );
  }

  /** Flushes the journals of all processes if one has samples of some partitions. @throws {StoreError} STORE_UNAVAILABLE */
  async flushPartitions(partitions: readonly Partition[]): Promise<void> {
    await this.#freeSpace((contents) => contents.flushPartitions(partitions));
  }

  /** The partitions that start in these ranges may lack samples, because of damage. */
  losses(): readonly TimeRange[] {
    return lostRanges(this.#readable());
  }

  /** The parts that recovery, reads, merges or {@link verify} have found damaged. A broker with other copies can replace them. */
  damagedParts(): readonly DamagedPart[] {
    return damagedParts(this.#readable());
  }

  override async lossRecords(): Promise<readonly Loss[]> {
    this.#assertOpen();
    // The store has opened without its data, and has found no loss yet.
    if (this.#keeper.storeId === undefined) return [];
    // The known losses are returned even while a server is down.
    await this.#keeper.contents?.peers?.catchUp().catch(() => {});
    return await listLosses(this.#readable(), this.#deps.now());
  }

  /** A damaged segment is replaced by one with its readable samples. */
  override async endLoss(id: string): Promise<void> {
    await this.#current();
    const part = partWithLoss(this.#writable(), id);
    try {
      await part?.salvage();
      await part?.discard();
    } catch (error) {
      throw this.#readFailure(error);
    }
  }

  async importPartition(
    partition: Partition,
    fragments: AsyncIterable<Fragment> | Iterable<Fragment>,
  ): Promise<ImportReceipt> {
    const pending: Fragment[] = [];
    let pendingBytes = 0;
    let count = 0;
    for await (const fragment of fragments) {
      assertBelongs(fragment, partition);
      pending.push(fragment);
      pendingBytes += payloadBytesOf(fragment);
      count++;
      if (pending.length < importFragments && pendingBytes < this.#options.maxBatchBytes) continue;
      await this.#writeAll(pending.splice(0));
      pendingBytes = 0;
    }
    await this.#writeAll(pending);
    return { fragments: count, durability: this.durability };
  }

  /**
   * Stores pieces of a partition without applying the series limit. Chunks are stored as they are, except for expired samples.
   *
   * @throws {StoreError} unless all of them are durable: STORE_UNAVAILABLE; STORE_FRAGMENT_INVALID, STORE_CHUNK_INVALID
   */
  async addPieces(partition: Partition, given: readonly Piece[]): Promise<void> {
    const { hostId } = partition;
    const expiry = this.#deps.expiry?.();
    const pieces =
      expiry === undefined ? given : given.flatMap((one) => restOfPiece(hostId, one, expiry) ?? []);
    const fragments = pieces.filter(({ kind }) => kind === "fragment");
    const chunks = pieces.filter(({ kind }) => kind !== "fragment");
    await this.importPartition(
      partition,
      fragments.map(({ kind: _, ...named }) => ({ hostId, ...named })),
    );
    if (chunks.length === 0) return;
    await nextBackgroundTurn();
    try {
      await this.#writable().importChunks(partition, chunks);
    } catch (error) {
      throw this.#readFailure(error);
    } finally {
      this.changes.noteAll();
    }
  }

  /**
   * Removes exactly the named pieces among those that {@link pieces} returns. Samples whose piece has changed stay, for example because
   * it was flushed or merged, and so do samples that arrived since. The catalogue keeps the series until they are trimmed or retire.
   *
   * Fragments in the journal are removed by leaving them out of its next flush. Until then, queries still find them, and they return
   * if the store is opened again.
   *
   * @returns for each part, how many pieces were removed, and whether others are left
   * @throws {StoreError} STORE_UNAVAILABLE; STORE_CORRUPT when not all of a partition can be read
   */
  async removeParts(parts: readonly NamedPieces[]): Promise<readonly RemovalResult[]> {
    try {
      this.#assertOpen();
      // A removal writes little, and is allowed on a full disk.
      return await this.#keeper.writable().removeParts(parts);
    } catch (error) {
      throw this.#readFailure(error);
    } finally {
      this.changes.noteAll();
    }
  }

  /** Flushes the journal if {@link removeParts} has removed fragments from it. @throws {StoreError} STORE_UNAVAILABLE */
  async persistRemovals(): Promise<void> {
    await this.#freeSpace((contents) => contents.persistRemovals());
  }

  async #writeAll(fragments: readonly Fragment[]): Promise<void> {
    for (const fate of await this.#write(fragments, false)) {
      if (fate.status === "stored") continue;
      const code = fate.status === "retry" ? "STORE_UNAVAILABLE" : "STORE_FRAGMENT_INVALID";
      throw new StoreError(code, `the partition could not be stored: ${fate.reason}`);
    }
  }

  async stats(): Promise<LevelStoreStats> {
    this.#assertOpen();
    return statsOf(this.#keeper, await this.#diskUsage(), this.#conflicts);
  }

  /**
   * Returns how well the disk completes writes, without waiting for it. If the last writes were slow and none is in flight, it starts
   * a small one, so that later calls see an unused disk recover.
   */
  checkDisk(): DiskHealth {
    const { contents, progress, outage } = this.#keeper;
    if (outage === undefined) contents?.journal.probeIfSlow();
    return { isHung: progress.isHung, hasFailed: outage !== undefined, syncMs: progress.syncMs };
  }

  configure(limits: StoreLimits): void {
    const resolved = resolveOptions({ ...this.#options, ...this.#limits, ...limits });
    this.#limits = limitsOf(resolved);
    this.#keeper.contents?.catalogue.configure(this.#limits);
  }

  /**
   * Verifies the segments, LevelDB's tables and the chunks in them. Opening verifies only `openCheckBytes` of the chunks, and a
   * disk can damage data later, so call it after opening and about once a day. If a table is damaged, reads report the possible
   * loss from then on, and the directory is reopened without the damaged blocks. Writes return `retry` during the reopening.
   */
  override verify(options: VerifyOptions = {}): Promise<VerifyResult> {
    if (this.#verification !== undefined) return this.#verification;
    const running = this.#verify(options);
    this.#verification = running;
    const end = (): void => {
      this.#verification = undefined;
    };
    running.then(end, end);
    return running;
  }

  async #verify({
    bytesPerSecondMax = verifyBytesPerSecond,
    onProgress,
    signal,
  }: VerifyOptions): Promise<VerifyResult> {
    const contents = await this.#current();
    const wait = this.#deps.wait ?? waitWithTimer;
    const ended = AbortSignal.any([this.#closed.signal, ...(signal === undefined ? [] : [signal])]);
    let verifiedBytes = 0;
    const pace = async (bytes: number): Promise<void> => {
      ended.throwIfAborted();
      verifiedBytes += bytes;
      onProgress?.(verifiedBytes);
      const ms = Math.ceil((bytes * 1_000) / bytesPerSecondMax);
      await (ms < 1 ? nextTurn() : wait(ms, ended));
    };
    const keeper = this.#keeper;
    try {
      return await keeper.backend.verify({ contents, pace, reopen: (failure) => keeper.reopen(failure) });
    } catch (error) {
      signal?.throwIfAborted();
      throw this.#readFailure(error);
    }
  }

  /** Converts the error of a failed operation. If the store was closed meanwhile, it becomes STORE_NOT_OPEN. */
  #readFailure(error: unknown): unknown {
    if (this.#state !== "open") return notOpen(this.#state);
    return failureOf(error, this.#keeper.backend.location);
  }

  #assertOpen(): void {
    if (this.#state !== "open") throw notOpen(this.#state);
  }

  #readable(): Contents {
    this.#assertOpen();
    return this.#keeper.readable();
  }

  /** Returns the contents with all that any process has acknowledged before the call (P5). */
  async #current(): Promise<Contents> {
    const contents = this.#readable();
    try {
      await contents.peers?.catchUp();
    } catch (error) {
      throw this.#readFailure(error);
    }
    return contents;
  }

  async #reads(): Promise<Reads> {
    return new Reads(await this.#current(), this.#options.maxSliceSamples);
  }

  /** For results that can say what is missing. While the log of a shared store is unreachable, they have what this process knows. */
  async #partialReads(): Promise<Reads> {
    const contents = this.#readable();
    return new Reads(contents, this.#options.maxSliceSamples, await this.#outageOf(contents));
  }

  /** For results that callers can do without. @returns undefined if only {@link #partialReads} are possible */
  async #shortcutReads(): Promise<Reads | undefined> {
    const contents = this.#readable();
    if ((await this.#outageOf(contents)) !== undefined) return undefined;
    return new Reads(contents, this.#options.maxSliceSamples);
  }

  /** Catches up, or else returns what reads may lack. It throws if they might also have deleted samples. */
  async #outageOf({ peers }: Contents): Promise<string | undefined> {
    try {
      await peers?.catchUp();
      return undefined;
    } catch (error) {
      const failure = this.#readFailure(error);
      const isUnavailable = failure instanceof StoreError && failure.code === "STORE_UNAVAILABLE";
      if (!isUnavailable || !(await peers!.allowsPartialReads())) throw failure;
      return `the newest samples, and those on unreachable servers, may be missing: ${failure.message}`;
    }
  }

  #writable(): Contents {
    this.#assertOpen();
    const { refusal } = this.#keeper;
    if (refusal !== undefined) throw new StoreError("STORE_UNAVAILABLE", refusal);
    return this.#keeper.writable();
  }

  /** Runs work that frees disk space, and that may therefore use the reserve. */
  #freeSpace<T>(work: (contents: Contents) => Promise<T>): Promise<T> {
    return this.#keeper.withReserve(() => {
      this.#assertOpen();
      const contents = this.#keeper.writable();
      return contents.peers?.catchUp().then(() => work(contents)) ?? work(contents);
    });
  }
}

function notOpen(state: State): StoreError {
  return new StoreError(
    "STORE_NOT_OPEN",
    state === "new" ? "the store is not open" : `the store is ${state}`,
  );
}

function assertBelongs(fragment: Fragment, { hostId, blockStartMs }: Partition): void {
  if (fragment.hostId === hostId && blockStart(hostId, fragment.timestampMs) === blockStartMs) return;
  throw new StoreError(
    "STORE_FRAGMENT_INVALID",
    `the fragment of ${fragment.hostId} at ${fragment.timestampMs} is not in the block of ${hostId} at ${blockStartMs}`,
  );
}

async function waitWithTimer(ms: number, signal: AbortSignal): Promise<void> {
  await delay(ms, undefined, { signal, ref: false });
}

function limitsOf({ maxSeriesPerHost, maxSeriesPerSource }: Required<LevelStoreOptions>): StoreLimits {
  return { maxSeriesPerHost, maxSeriesPerSource };
}
