import type { SequentialMap } from "@mon/base/internal";
import { type Fragment, type Partition, StoreError } from "@mon/store";
import type { Catalogue, Expiry, PackResult, Piece } from "@mon/store/internal";
import { BatchLog } from "./database/batch-log.ts";
import type { Database } from "./database/database.ts";
import { endOfSpace, hostKey, singleKey, space } from "./database/key.ts";
import { KnownLosses, putLoss } from "./database/known-losses.ts";
import { jsonPayload } from "./database/record.ts";
import { encodeVersion, formatVersion, versionKey } from "./database/version.ts";
import { Deleter } from "./deletes/deleter.ts";
import type { DiskProgress } from "./disk-progress.ts";
import { Trimmer } from "./expiry/trimmer.ts";
import { failureOf } from "./failure.ts";
import { Generation } from "./head/generation.ts";
import { Head } from "./head/head.ts";
import { assertHostId } from "./host-blocks.ts";
import { HostCache } from "./hosts/host-cache.ts";
import { writeHosts } from "./hosts/host-writer.ts";
import { StoredHosts } from "./hosts/stored-hosts.ts";
import { BufferPool, bufferBytes } from "./journal/buffer-pool.ts";
import { HighWaterFile } from "./journal/high-water.ts";
import { Journal } from "./journal/journal.ts";
import { journalVersion } from "./journal/journal-file.ts";
import type { Journals } from "./journal/journals.ts";
import { Merger, unshared } from "./merge/merger.ts";
import type { LevelStoreOptions } from "./options.ts";
import { importChunks } from "./partitions/chunk-import.ts";
import { PartitionCache } from "./partitions/partition-cache.ts";
import { isInHead } from "./partitions/partition-chunks.ts";
import { type NamedPieces, type RemovalResult, removeParts } from "./partitions/removal.ts";
import { Reads } from "./reads.ts";
import { type Recovered, recover } from "./recovery.ts";
import { Resumption } from "./retirement/resumption.ts";
import type { RetiredReadDeps } from "./retirement/retired-reads.ts";
import { policyOf, Retirer } from "./retirement/retirer.ts";
import { damagedSegmentName, putSegment, type SegmentList } from "./segments/segment-list.ts";
import type { DeleteHistory } from "./sharing/delete-history.ts";
import { Peers } from "./sharing/peers.ts";
import { openLog, Session } from "./sharing/session.ts";
import type { LogCursor } from "./sharing/shared-storage.ts";
import type { Predecessor } from "./sharing/succession.ts";
import type { Reserve, Storage } from "./storage.ts";
import type { ChunkMaker } from "./threads/chunk-maker.ts";
import { Burst } from "./write/burst.ts";
import { Flusher } from "./write/flusher.ts";
import { WriteTimes } from "./write/write-times.ts";
import { Writer } from "./write/writer.ts";
import { hostOf, noteChange, type WriterHost } from "./write/writer-host.ts";

export interface ContentsDeps extends Storage {
  readonly location: string;
  readonly progress: DiskProgress;
  readonly options: Required<LevelStoreOptions>;
  readonly now: () => number;
  readonly maker: ChunkMaker;
  readonly retentionMs: () => number;
  readonly expiry: () => Expiry | undefined;
  readonly reserve: Pick<Reserve, "refusal" | "floorBytes"> | undefined;
  readonly wait: (ms: number, signal: AbortSignal) => Promise<void>;
  /** Aborted when the store closes. */
  readonly closed: AbortSignal;
  /** Called once, when nothing more can be written until the directory is reopened. */
  readonly onFailure: (failure: StoreError) => void;
  /** Called when a directory that was found in format 2 has moved to format 3. */
  readonly onUpgrade: () => void;
  /** Called when a flush has failed; the next try follows. */
  readonly onFlushRetry: (error: unknown) => void;
  /** Called when a merge in the background has failed. */
  readonly onMergeRetry: (error: unknown) => void;
  /** When reopening after a journal failure: the sequence of the last record that was acknowledged. */
  readonly acknowledged: number | undefined;
  /** When reopening a shared store: the result of the last {@link Contents.close}. */
  readonly predecessor: Predecessor | undefined;
  readonly history: DeleteHistory;
  readonly others: OthersListener;
  /** Called when work for the other processes of a shared store has failed. */
  readonly onUpkeepRetry: (error: unknown) => void;
}

/** Is told what the other processes of a shared store do. */
export interface OthersListener {
  /** They have written these samples. Without samples, anything may have changed. */
  readonly onChange: (samples?: readonly Pick<Fragment, "timestampMs">[]) => void;
  /** One may be deleting samples, until the promise resolves. */
  readonly onDelete: (ended: Promise<void>) => void;
}

/** The maximum number of stored messages about unreadable data. */
const unreadableMax = 100;

/**
 * Connects the parts of an open store: the journal, which receives writes; the segments that it is flushed to; the chunks
 * in LevelDB that are not converted yet; and the catalogue in memory.
 *
 * The catalogue observes a fragment when it is appended to the journal, so each is decoded at most once. The catalogue is
 * therefore ahead of the disk until the record is durable. If a write fails, this object is discarded and a new one is loaded
 * from disk.
 */
export class Contents {
  readonly database: Database;
  readonly catalogue: Catalogue;
  readonly storeId: string;
  readonly unreadable: Set<string>;
  readonly journal: Journal;
  readonly writer: Writer;
  readonly writeTimes: WriteTimes;
  /** Reads the hosts that the catalogue has evicted. */
  readonly stored: StoredHosts;
  readonly segments: SegmentList;
  readonly partitionCache: PartitionCache;
  readonly merger: Merger;
  readonly deleter: Deleter;
  readonly retirer: Retirer;
  /** What reads of retired series need. */
  readonly retired: RetiredReadDeps;
  readonly losses: KnownLosses;
  readonly trimmer: Trimmer;
  /** Both are undefined unless the store is shared. */
  readonly peers: Peers | undefined;
  readonly #session: Session | undefined;
  readonly #burst: Burst;
  readonly #deps: ContentsDeps;
  readonly #recovered: Recovered;
  readonly #files: Journals;
  readonly #highWater: HighWaterFile;
  readonly batches: BatchLog;
  readonly #flusher: Flusher;
  readonly #end = new AbortController();
  readonly #hosts: SequentialMap<WriterHost>;
  readonly #cache: HostCache;
  /** The hosts of the imports of chunks that are under way. */
  readonly #importing: string[] = [];
  #lastOrdinal: number;
  /** The tail of the queue that runs maintenance tasks (flushes, trims, evictions and removals) one at a time. */
  #maintenance: Promise<unknown> = Promise.resolve();

  private constructor(
    deps: ContentsDeps,
    recovered: Recovered,
    buffers: BufferPool,
    cursor: LogCursor | undefined,
  ) {
    const { database, journals: files, now, options, wait } = deps;
    const highWater = new HighWaterFile(files.marks, recovered.highWater);
    this.#deps = deps;
    this.#recovered = recovered;
    this.#files = files;
    this.#highWater = highWater;
    this.database = database;
    this.catalogue = recovered.catalogue;
    this.storeId = recovered.version.storeId;
    this.unreadable = new Set(recovered.unreadable);
    this.writeTimes = new WriteTimes(recovered.lastWriteMs);
    this.segments = recovered.segments;
    this.segments.expiry = deps.expiry;
    this.#burst = new Burst(options.generationBytes / 8);
    this.#hosts = recovered.hosts;
    this.#lastOrdinal = recovered.lastOrdinal;
    const onFailure = (failure: StoreError): void => {
      this.#end.abort(failure);
      deps.onFailure(failure);
    };
    const storage = deps.shared;
    const session =
      storage &&
      new Session(
        {
          ...deps,
          storage,
          listed: () => this.segments.all.map(({ info }) => info.name),
          onFailure,
          signal: this.#end.signal,
          state: () => this.peers!.state(),
          onRoster: (roster) => this.peers!.noteRoster(roster),
          catchUp: () => this.peers!.follower.catchUp(),
        },
        cursor!,
      );
    this.#session = session;
    this.partitionCache = new PartitionCache(options.cacheBytes);
    const sharing = session ?? unshared;
    const logDeps = {
      ...options,
      database:
        session === undefined
          ? database
          : { write: session.log.write.bind(session.log), clear: database.clear.bind(database) },
      location: deps.location,
      highWater,
      now,
      onFailure,
      buffers,
      progress: deps.progress,
    };
    this.batches = new BatchLog(logDeps, recovered.batches);
    const waitToRepeat = async (ms: number): Promise<void> => {
      deps.closed.throwIfAborted();
      await wait(ms, this.#end.signal);
    };
    this.journal = new Journal({ ...logDeps, waitToRepeat }, this.#headOf(recovered), recovered.journal);
    this.stored = new StoredHosts({ database, now, noteUnreadable: (reason) => this.noteUnreadable(reason) });
    this.#cache = new HostCache({
      catalogue: this.catalogue,
      hosts: this.#hosts,
      journal: this.journal,
      batches: this.batches,
      stored: this.stored,
      now,
      hostIdleMs: options.hostIdleMs,
      hostBytesMax: options.hostBytesMax,
      beforeEviction: async (hostIds) => {
        await resumption.check(hostIds);
        await this.retirer.retireBeforeEviction(hostIds);
      },
      retireSeries: () => this.retirer.retireAll(),
      exclusively: (task) => this.#exclusively(task),
      signal: this.#end.signal,
    });
    this.merger = new Merger({
      database,
      batches: this.batches,
      segments: this.segments,
      maker: deps.maker,
      now,
      wait,
      retentionMs: deps.retentionMs,
      writeTimes: this.writeTimes,
      noteUnreadable: (reason) => this.noteUnreadable(reason),
      onRetry: deps.onMergeRetry,
      signal: this.#end.signal,
      reserveBytes: () => 2 * options.generationBytes + (deps.reserve?.floorBytes ?? 0),
      memoryBytesMax: options.hostBytesMax,
      unindexedShapesMax: options.unindexedShapesMax,
      sharing,
    });
    this.retired = {
      catalogue: this.catalogue,
      segments: this.segments,
      stored: session === undefined ? this.stored : session.archiveOf(this.stored),
      trimmedMs: () => this.trimmer.trimmedMs,
      noteUnreadable: (reason) => this.noteUnreadable(reason),
    };
    const shared = {
      ...this.retired,
      signal: this.#end.signal,
      merger: this.merger,
      burst: this.#burst,
      cache: this.#cache,
      database,
      catalogue: this.catalogue,
      hosts: this.#hosts,
      journal: this.journal,
      batches: this.batches,
      maker: deps.maker,
      files,
      highWater,
      buffers,
      now,
      wait,
      exclusively: <T>(task: () => Promise<T>): Promise<T> => this.#exclusively(task),
      locked: <T>(task: () => Promise<T>): Promise<T> => sharing.locked(task),
    };
    const flush = (): Promise<void> => this.#flushGenerations(() => true);
    const resumption: Resumption = new Resumption(shared);
    this.retirer = new Retirer(
      {
        ...shared,
        policy: policyOf(options),
        mayRetire: (hostId) => this.#mayRetire(hostId),
        onRetirement: () => resumption.noteRetirement(),
        flush,
      },
      recovered.retirableHostIds,
    );
    this.#flusher = new Flusher({
      ...shared,
      resumption,
      retirer: this.retirer,
      beforeFlush: (generation) => this.deleter.beforeFlush(generation),
      flushedSequence: recovered.flushedSequence,
      flushShared: session && ((...flushed) => this.peers!.flush(...flushed)),
      onRetry: deps.onFlushRetry,
      retryDelayMsMin: options.reopenDelayMsMin,
      retryDelayMsMax: options.reopenDelayMsMax,
    });
    this.writer = new Writer({
      ...options,
      ...shared,
      durability: files.durability,
      flusher: this.#flusher,
      resumption,
      retirer: this.retirer,
      newGeneration: (firstSequence, entries) => this.#newGeneration(firstSequence, entries),
      signal: this.#end.signal,
    });
    this.deleter = new Deleter(
      {
        ...shared,
        writer: this.writer,
        segments: this.segments,
        flusher: this.#flusher,
        reads: () => new Reads(this, options.maxSliceSamples),
        afterFlush: (task) => this.#afterFlush(task),
        isShared: session !== undefined,
        announce: (deletedMs) => storage?.notices?.post(deletedMs),
        signal: this.#end.signal,
      },
      recovered.deletes,
    );
    const flushedSequence = (): number => this.#flusher.flushedSequence;
    this.losses = new KnownLosses(
      { ...shared, flushedSequence, unrecorded: () => this.peers?.follower.losses ?? [] },
      [...recovered.onRecord, ...recovered.found],
    );
    this.trimmer = new Trimmer(
      {
        ...shared,
        writer: this.writer,
        losses: this.losses,
        expiry: deps.expiry,
        flush: () => this.#afterFlush(),
      },
      recovered.trimmedMs,
    );
    this.peers =
      session &&
      new Peers(
        {
          ...shared,
          ...deps.others,
          storage: storage!,
          session,
          storeId: this.storeId,
          predecessor: deps.predecessor,
          history: deps.history,
          stored: this.stored,
          segments: this.segments,
          losses: this.losses,
          writer: this.writer,
          writeTimes: this.writeTimes,
          deleter: this.deleter,
          trimmer: this.trimmer,
          retirer: this.retirer,
          resumption,
          flush,
          onRetry: deps.onUpkeepRetry,
          onFailure,
        },
        recovered.sharedJournals,
      );
  }

  /** Retired series are found through the indexes of segments, and chunks have none. */
  #mayRetire(hostId: string): boolean {
    const { hasChunks, chunkFilter } = this.merger;
    if (this.deleter.isDeleting || this.#importing.includes(hostId)) return false;
    return !hasChunks || chunkFilter.hostsOf({ hostIds: [hostId] })?.length === 0;
  }

  /**
   * Builds the head. Writing continues in the last recovered generation, unless the journal had failed, its file is sealed, or its
   * version is no longer written.
   */
  #headOf({ generations, journal, canContinue }: Recovered): Head {
    const isGivenUp = this.#deps.acknowledged !== undefined;
    const tail = generations.at(-1);
    if (tail?.version === journalVersion && canContinue && !isGivenUp)
      return new Head(generations, this.catalogue);
    return new Head([...generations, this.#newGeneration(journal.lastSequence + 1)], this.catalogue);
  }

  /** @param entries - the entry count of the previous generation, as an estimate of the capacity */
  #newGeneration(firstSequence: number, entries?: number): Generation {
    const ordinal = ++this.#lastOrdinal;
    const origin = {
      version: journalVersion,
      ordinal,
      firstSequence,
      file: this.#session?.acquire(ordinal) ?? this.#files.acquire(),
      begunMs: this.#deps.now(),
    };
    return new Generation(origin, entries === undefined ? undefined : Math.ceil(1.25 * entries));
  }

  /** Reads back what a database and its journal hold. Call {@link begin} next. */
  static async load(deps: ContentsDeps): Promise<Contents> {
    const { database, journals: files, blobs, location, options, acknowledged } = deps;
    // The pool keeps enough buffers for about two generations.
    const buffers = new BufferPool(Math.ceil((2 * options.generationBytes) / bufferBytes) + 2);
    try {
      // Others change the records of a shared store while they are read. The log then supplies those changes.
      const cursor = deps.shared && (await openLog(deps.shared, deps.now()));
      const recovered = await recover({
        isShared: cursor !== undefined,
        database,
        files,
        blobs,
        location,
        buffers,
        nowMs: deps.now(),
        limits: options,
        retirement: policyOf(options),
        cacheBytes: options.cacheBytes,
        acknowledged,
      });
      const contents = new Contents(deps, recovered, buffers, cursor);
      await contents.peers?.load();
      return contents;
    } catch (error) {
      await files.close();
      throw error;
    }
  }

  /**
   * Persists the findings of recovery, and starts to flush the journal's closed generations. These first writes also test
   * whether the directory is writable.
   *
   * @throws {StoreError} STORE_UNAVAILABLE if it is not; the contents can still be read
   */
  async begin(): Promise<void> {
    const { isNew, version, found, unreadable, generations } = this.#recovered;
    const isOutdated = version.format < formatVersion;
    const { tableLosses } = this.database;
    const wasDamaged = found.length > 0 || unreadable.length > 0 || tableLosses.areNew;
    try {
      // A killed process may have written records without syncing them. New records must not depend on unsynced ones.
      for (const { file } of generations) await (await file).sync();
      await this.peers?.begin();
      const recordFindings = (): Promise<void> =>
        this.batches.append((batch) => {
          // Releases that know only format 2 refuse format 3, so it is recorded before the first segment is written.
          if (isNew || isOutdated)
            batch.put(versionKey, encodeVersion({ ...version, format: formatVersion }));
          const undated = this.segments.undated.splice(0);
          for (const segment of wasDamaged ? this.segments.all : undated) putSegment(batch, segment);
          for (const loss of found) putLoss(batch, loss);
        });
      // A shared store opens without its lock, which a process that has died may still have.
      if (this.peers === undefined || wasDamaged) await this.#exclusively(recordFindings);
      if (isOutdated) this.#deps.onUpgrade();
      await this.journal.prove();
      if (wasDamaged) {
        await this.#exclusively(() => this.#writeHosts(this.catalogue.hostIds()));
        await tableLosses.markCompleted();
      }
      await this.merger.begin();
      await this.deleter.finish();
      if (this.#session?.failure !== undefined) throw this.#session.failure;
    } catch (error) {
      const failure = failureOf(error, this.#deps.location);
      this.#deps.onFailure(failure);
      throw failure;
    }
    this.#flusher.begin();
  }

  #writeHosts(hostIds: Iterable<string>): Promise<void> {
    const { catalogue, journal } = this;
    return writeHosts({ catalogue, hosts: this.#hosts, journal, batches: this.batches }, hostIds, true);
  }

  /** Whether the contents no longer agree with the shared store, and so cannot be read. */
  get isOutdated(): boolean {
    return this.#session?.failure !== undefined;
  }

  /** Why the last flush failed; undefined if it succeeded. */
  get flushFailure(): string | undefined {
    const { failure } = this.#flusher;
    if (failure === undefined) return undefined;
    return `the journal cannot be flushed: ${failureOf(failure, this.#deps.location).message}`;
  }

  /** Keeps a message about unreadable data, unless there are many already. A segment keeps its own. */
  noteUnreadable(reason: string): void {
    if (damagedSegmentName(reason) === undefined && this.unreadable.size < unreadableMax)
      this.unreadable.add(reason);
  }

  async setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    assertHostId(hostId);
    const describe = (): Promise<void> => this.#describe(hostId, metadata);
    await (this.#session?.membership.lockedInTurn(describe) ?? describe());
  }

  async #describe(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    await this.#cache.use(hostId, () =>
      this.batches.append((batch) => {
        const nowMs = this.#deps.now();
        const host = this.catalogue.ensureHost(hostId);
        hostOf(this.#hosts, hostId).change(nowMs);
        host.describe(metadata, nowMs);
        batch.put(hostKey(space.metadata, hostId), jsonPayload(host.metadata));
        batch.put(hostKey(space.described, hostId), jsonPayload(host.describedMs));
      }),
    );
  }

  /** Flushes what has ended, converts and merges; see `Maintenance.pack`. */
  async pack(closedBeforeMs: number): Promise<PackResult> {
    await this.#flushGenerations(
      (generation) =>
        generation.minBlockEndMs <= closedBeforeMs &&
        (generation.maxBlockEndMs <= closedBeforeMs || this.writer.isOld),
    );
    if (this.#deps.reserve?.refusal !== undefined) await this.#shrinkJournal();
    else if (this.#burst.takeEnded(this.#deps.now())) await this.#shrink();
    await this.peers?.adoptOrphans();
    const result = await this.merger.pack(closedBeforeMs);
    // A pack ends early, without an error, when the store closes.
    await this.#packRetired().catch((error: unknown) => {
      if (!this.#end.signal.aborted) throw error;
    });
    await this.#cache.evictIdle();
    await this.peers?.sweep();
    for (const { file } of this.segments.all) file.evictIfIdle(this.#deps.now());
    this.partitionCache.dropPages();
    return result;
  }

  async #packRetired(): Promise<void> {
    await this.retirer.pack();
    await this.trimmer.recount((metadata) => Object.keys(metadata).length === 0);
  }

  /** Gives back the disk space that the journal and LevelDB's log took during a burst of writes. */
  async #shrink(): Promise<void> {
    await this.#shrinkJournal();
    await this.database.compact({ gte: singleKey(space.latest), lt: endOfSpace(space.latest) });
  }

  async #shrinkJournal(): Promise<void> {
    // The next generation takes a spare file, so those are emptied before the flush too.
    await this.#exclusively(() => this.#files.shrink());
    await this.#flushGenerations(() => true);
    await this.#exclusively(() => this.#files.shrink());
  }

  /** Stores chunks of another store; see `LevelStore.addPieces`. */
  async importChunks(partition: Partition, pieces: readonly Piece[]): Promise<void> {
    const { catalogue, journal } = this;
    const deps = {
      catalogue,
      journal,
      hosts: this.#hosts,
      cache: this.#cache,
      database: this.database,
      head: journal.head,
      batches: this.batches,
      chunkFilter: this.merger.chunkFilter,
      now: this.#deps.now,
    };
    if (this.#cache.isFull) await this.#cache.makeRoom([partition.hostId], true);
    await this.merger.import(async () => {
      // The series enter the catalogue before their chunks are written, and must not retire in between.
      const importing = this.#importing;
      importing.push(partition.hostId);
      try {
        await importChunks(deps, partition, pieces);
      } finally {
        importing.splice(importing.indexOf(partition.hostId), 1);
      }
    });
  }

  /** Flushes the head if it has samples of some partitions. */
  async flushPartitions(partitions: readonly Partition[]): Promise<void> {
    if (partitions.some((partition) => isInHead(this.journal.head, partition))) await this.#afterFlush();
  }

  /** Removes exactly what is named; see `EngineStore.removeParts`. */
  removeParts(parts: readonly NamedPieces[]): Promise<RemovalResult[]> {
    const { database, journal, segments, partitionCache, batches, merger } = this;
    const { now, options } = this.#deps;
    return removeParts(
      {
        database,
        head: journal.head,
        chunkFilter: merger.chunkFilter,
        segments,
        partitionCache,
        batches,
        merger,
        now,
        maxSliceSamples: options.maxSliceSamples,
        exclusively: (task) => this.#exclusively(task),
        onHidden: (partition) => this.#recountRetired(partition),
      },
      parts,
    );
  }

  /** Flushes the generations from which fragments were removed. */
  async persistRemovals(): Promise<void> {
    if (this.journal.head.generations.some(({ hasRemovedEntries }) => hasRemovedEntries))
      await this.#flushGenerations(({ hasRemovedEntries }) => hasRemovedEntries);
  }

  /** Invalidates the count of a host's retired series, if they may have had samples in a partition that is gone. */
  async #recountRetired({ hostId, blockStartMs }: Partition): Promise<void> {
    if (!(blockStartMs <= (this.catalogue.retired.get(hostId)?.untilMs ?? Number.NaN))) return;
    await this.#cache.use(hostId, () => {
      this.catalogue.retired.get(hostId)?.invalidateCount();
      noteChange(this.#hosts, hostId);
    });
  }

  /** Flushes the journals of all processes, and then runs a task. */
  #afterFlush(task: () => Promise<void> = async () => {}): Promise<void> {
    return this.peers?.afterFlushOfAll(task) ?? this.#flushGenerations(() => true).then(task);
  }

  /** Flushes the closed generations, and then the active one if `wantsActive` selects it. */
  async #flushGenerations(wantsActive: (generation: Generation) => boolean): Promise<void> {
    const { head } = this.journal;
    await this.#flusher.flushClosed();
    if (head.active.count === 0 || !wantsActive(head.active)) return;
    while (head.closed !== undefined) await this.#flusher.flushClosed();
    this.writer.roll();
    await this.#flusher.flushClosed();
  }

  #exclusively<T>(task: () => Promise<T>): Promise<T> {
    const session = this.#session;
    const covering = (): Promise<T> => {
      session!.log.covered = this.peers!.follower.positions();
      return task();
    };
    const run = this.#maintenance.then(session === undefined ? task : () => session.locked(covering));
    this.#maintenance = run.catch(() => {});
    return run;
  }

  /** Flushes the journal of a shared store, which each other process would otherwise have to keep in memory. It never rejects. */
  async handOver(): Promise<void> {
    if (this.peers === undefined) return;
    try {
      await this.#flushGenerations(() => true);
      await this.peers.adoptOrphans();
      await this.peers.sweep();
    } catch {
      // Another process adopts the journal.
    }
  }

  /**
   * Refuses new work and waits for running work, ignoring its errors. The journal is not flushed, because replaying it at the
   * next open is faster. The caller closes the database.
   *
   * @returns for a shared store, what its next opening in this process has to know
   */
  async close(): Promise<Predecessor | undefined> {
    this.#end.abort(new StoreError("STORE_NOT_OPEN", "the store is closing"));
    await this.#flusher.stop();
    await this.retirer.idle();
    await this.deleter.idle();
    await this.merger.idle();
    await this.peers?.idle();
    await this.#maintenance;
    this.journal.end();
    this.batches.end();
    await this.journal.idle();
    await this.batches.idle();
    await this.#highWater.close();
    await Promise.allSettled(this.journal.head.generations.map(({ file }) => file));
    await this.#files.close();
    return await this.peers?.leave();
  }
}
