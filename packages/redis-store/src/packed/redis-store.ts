import { setTimeout as delay } from "node:timers/promises";
import {
  blockMs,
  blockStart,
  type ColumnSlice,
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
import {
  allTime,
  type CompleteStore,
  type ExportedChunk,
  type HostsRequest,
  type HostUsage,
  type ImportReceipt,
  type LabelCounts,
  type Loss,
  type MemoryAccount,
  overlaps,
  type SeriesTarget,
  type SnapshotRequest,
  type StoreSnapshot,
  type TrimResult,
  type UsageSelector,
} from "@mon/store/internal";
import type { LevelStoreStats } from "@mon/store-engine/internal";
import { checkArguments } from "../argument-check.ts";
import type { CleanOptions, CleanResult } from "../cleaning.ts";
import { prolong } from "../engine/binary-commands.ts";
import { manifestTag } from "../engine/engine-keys.ts";
import { RedisEngineStore } from "../engine/redis-engine-store.ts";
import { RedisJournal } from "../engine/redis-journals.ts";
import { isHostId, KeySpace } from "../keys/key-space.ts";
import { engineTarget } from "../migration/engine-target.ts";
import type { ReportQueue } from "../queue/report-queue.ts";
import { RecordHash } from "../record-hash.ts";
import { assessServers } from "../servers/redundancy.ts";
import { commandsOf } from "../servers/server-commands.ts";
import type { ServerHealth } from "../servers/server-health.ts";
import type { Servers } from "../servers/servers.ts";
import { slotOf } from "../servers/slot.ts";
import { hasTag } from "../servers/store-marks.ts";
import { type ResolvedStoreOptions, resolveStoreOptions } from "../store-options.ts";
import { clocksDiffer, olderThanRetention } from "../write-results.ts";
import type { Lifetimes } from "./key-expiry.ts";
import { SegmentCleaner } from "./segment-cleaner.ts";
import { SegmentServices } from "./segment-services.ts";
import type { RedisStoreDeps } from "./store-deps.ts";

/** Statistics of a Redis store, which are those of the storage engine. */
export type RedisStoreStats = LevelStoreStats;

/** How often the expiry of keys is renewed. */
const renewalMs = 60_000;

/**
 * A `MetricStore` in Redis: a single server, a primary under sentinels, or a cluster. Several processes can share it. Each appends to its
 * own journal and follows those of the others, so it holds all live series in memory.
 */
export class RedisStore extends RedisEngineStore implements CompleteStore {
  readonly #deps: RedisStoreDeps;
  readonly #options: ResolvedStoreOptions;
  readonly #keys: KeySpace;
  readonly #services: SegmentServices;
  readonly #closed: AbortController;
  #cleaner: SegmentCleaner | undefined;
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #renewal: NodeJS.Timeout | undefined;
  #renewing: Promise<void> = Promise.resolve();

  /** @throws {RangeError} when an option is out of range */
  constructor(deps: RedisStoreDeps) {
    checkArguments("RedisStore", deps);
    const options = resolveStoreOptions(deps.options);
    const { prefix, maxSeriesPerHost, maxSeriesPerSource, hostIdleMs, hostBytesMax } = options;
    const { servers, now, logger, engine, expiry = () => undefined } = deps;
    const keys = new KeySpace(prefix);
    const closed = new AbortController();
    const services = new SegmentServices(deps, {
      keys,
      policy: options,
      wait: engine?.wait ?? ((ms, signal) => delay(ms, undefined, { signal, ref: false })),
      signal: closed.signal,
      longest: () => this.#longest(),
      target: engineTarget({
        maintain: (work) => this.maintain(work),
        contents: () => this.contents,
        deleteSamples: (deletion) => super.deleteSamples(deletion),
        select: (selector) => super.select(selector),
        expiry,
      }),
    });
    const cacheBytes = Math.min(options.chunkCacheBytesMax, 2 ** 30);
    super({
      ...engine,
      servers,
      prefix,
      services,
      now,
      expiry,
      retentionMs: () => this.#longest().samplesMs,
      logger: { info: () => {}, warn: (facts, message) => logger?.warn(facts, message) },
      options: {
        maxSeriesPerHost,
        maxSeriesPerSource,
        hostIdleMs,
        hostBytesMax,
        cacheBytes,
        ...engine?.options,
      },
    });
    this.#deps = deps;
    this.#options = options;
    this.#keys = keys;
    this.#services = services;
    this.#closed = closed;
  }

  /** It is `memory` while a primary has no append-only file, and writes wait for none of its replicas. */
  override get durability(): Durability {
    return this.#connection?.watch.guard.durability ?? "process";
  }

  /** The lowest number of servers that a write now waits for. */
  get copies(): number {
    return this.#connection?.watch.guard.copiesMin ?? 1;
  }

  /** The servers, for status and metrics; undefined while the store is not open. */
  get servers(): Servers | undefined {
    return this.#connection?.servers;
  }

  /** The report queue, which is kept on the same servers; undefined while the store is not open. */
  get queue(): ReportQueue | undefined {
    return this.#connection?.queue;
  }

  /** The records in which each broker publishes its retention settings. @throws {StoreError} STORE_NOT_OPEN */
  get retentionRecords(): RecordHash {
    return new RecordHash(commandsOf(this.#usable().servers), this.#keys.retention());
  }

  /** The records in which brokers note deletes and expiry cutoffs for their backups. @throws {StoreError} STORE_NOT_OPEN */
  get removalRecords(): RecordHash {
    return new RecordHash(commandsOf(this.#usable().servers), this.#keys.removals());
  }

  /** Identifies the content of the servers, the same for all brokers that share it. It is empty before the store has opened. */
  override get storeId(): string {
    return this.#services.connection?.watch.storeId ?? "";
  }

  /**
   * Connects to the servers, verifies that they are the kind of deployment that the options describe, and loads the hosts. In a cluster
   * it also succeeds while the shard with the journals is down. Writes then return `retry`, and reads fail, until that is back.
   *
   * @throws {StoreError} STORE_UNUSABLE, STORE_UNAVAILABLE, STORE_VERSION_UNKNOWN
   */
  override open(): Promise<void> {
    if ((this.#opening ?? this.#closing) !== undefined) return super.open();
    this.#opening = this.#open();
    return this.#opening;
  }

  async #open(): Promise<void> {
    try {
      await super.open();
    } catch (error) {
      const { connection } = this.#services;
      this.#closed.abort();
      await connection?.watch.close();
      await connection?.servers.close();
      throw error;
    }
    void this.#services.prepared.then(() => this.#services.connection!.migration.start());
    await this.#renew();
    this.#renewal = setInterval(() => void this.#renew(), renewalMs).unref();
  }

  override close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    // The caller of `open` handles its failure.
    await this.#opening?.catch(() => {});
    const connection = this.#connection;
    this.#closed.abort(new StoreError("STORE_NOT_OPEN", "the store is closing"));
    clearInterval(this.#renewal);
    await connection?.migration.close();
    await this.#renewing;
    await super.close();
  }

  /** The engine has flushed, and the connections are still open. */
  protected override async beforeDisconnect(): Promise<void> {
    const { connection } = this.#services;
    if (connection === undefined || this.#renewal === undefined) return;
    await this.#prolongKeys().catch(() => {});
    await connection.watch.close();
  }

  /**
   * Records on the servers that the store belongs to this cluster of brokers. Call it once the cluster has a name.
   *
   * @throws {StoreError} STORE_UNUSABLE if the store belongs to another cluster; STORE_UNAVAILABLE if the servers do not respond
   */
  async claim(): Promise<void> {
    await this.#usable().watch.claim();
  }

  /** Resolves when all data of an earlier release has moved. @throws {StoreError} STORE_NOT_OPEN if the store closes before */
  async waitForMigration(): Promise<void> {
    await this.#usable().migration.finished;
  }

  override async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    const { watch, commands } = this.#usable();
    const { guard } = watch;
    const { refusal } = guard;
    if (refusal !== undefined) return fragments.map(() => refusal);
    const refusals = fragments.map(this.#retentionCheck());
    const reached = commands.countCopies();
    const written = await super.write(fragments.filter((_, i) => refusals[i] === undefined));
    // The samples will move to a segment, which may be on any primary.
    const copies = Math.min(reached(), guard.copiesMin);
    const durability = copies === 1 ? guard.durability : "process";
    let [next, last, lastMapped]: [number, WriteFate?, WriteFate?] = [0];
    const results = refusals.map((refused) => {
      const result = refused ?? written[next++]!;
      // Nearly all results are one object.
      if (result !== last)
        lastMapped = result.status === "stored" ? { ...result, durability, copies } : result;
      last = result;
      return lastMapped!;
    });
    watch.written(fragments, results);
    await this.#coverRetentionOf(fragments.filter((_, i) => results[i]!.status === "stored"));
    return results;
  }

  /** Renews the expiry of keys at once if one of some hosts has a longer retention than all before it. */
  async #coverRetentionOf(written: readonly Pick<Fragment, "hostId">[]): Promise<void> {
    const samplesMs = this.#connection?.expiry.samplesMs ?? Number.POSITIVE_INFINITY;
    if (written.some(({ hostId }) => this.#options.retentionMs(hostId) > samplesMs)) await this.#renew();
  }

  /** Skips the fragments that are older than the retention. */
  override async importPartition(
    partition: Partition,
    fragments: AsyncIterable<Fragment> | Iterable<Fragment>,
  ): Promise<ImportReceipt> {
    const { watch } = this.#usable();
    const check = this.#retentionCheck();
    let skipped = 0;
    async function* admitted(): AsyncGenerator<Fragment> {
      for await (const fragment of fragments) {
        const refusal = watch.guard.refusal ?? check(fragment);
        if (refusal?.status === "retry")
          throw new StoreError("STORE_UNAVAILABLE", `the partition could not be stored: ${refusal.reason}`);
        if (refusal === undefined) yield fragment;
        else skipped++;
      }
    }
    try {
      const receipt = await super.importPartition(partition, admitted());
      if (receipt.fragments > 0) await this.#coverRetentionOf([partition]);
      return { ...receipt, fragments: receipt.fragments + skipped };
    } finally {
      watch.noteWrite(partition.blockStartMs);
    }
  }

  /** Returns a function that refuses a fragment whose block is past retention by the local clock, or by the servers'. */
  #retentionCheck(): (fragment: Fragment) => WriteFate | undefined {
    const nowMs = this.#deps.now();
    const serverMs = nowMs + (this.servers?.clockSkewMs ?? 0);
    return ({ hostId, timestampMs }) => {
      const retentionMs = this.#options.retentionMs(hostId);
      // The engine rejects an invalid host or timestamp.
      if (!(timestampMs < serverMs - retentionMs && timestampMs >= allTime.startMs && isHostId(hostId)))
        return undefined;
      if (blockStart(hostId, timestampMs) + blockMs > serverMs - retentionMs) return undefined;
      return timestampMs < nowMs - retentionMs
        ? olderThanRetention(timestampMs, nowMs - retentionMs)
        : clocksDiffer;
    };
  }

  override async *select(selector: SampleSelector): AsyncGenerator<HostRuns> {
    const missing = this.#missingIn(selector.range, selector.hostIds);
    for await (const host of this.#services.usingReplicas(super.select(selector), selector.ageMsMax))
      yield missing.length === 0 ? host : withMissing(host, missing.splice(0));
    // Only a host's result can say what is missing, so an empty one is yielded.
    if (missing.length > 0) yield { hostId: selector.hostIds?.[0] ?? "", runs: [], missing };
  }

  override async *read(request: ReadRequest): AsyncGenerator<ColumnSlice> {
    const { hostId, startMs, endMs, ageMsMax } = request;
    const missing = this.#missingIn(request, [hostId]);
    for await (const slice of this.#services.usingReplicas(super.read(request), ageMsMax))
      yield missing.length === 0 ? slice : withMissing(slice, missing.splice(0));
    if (missing.length > 0) yield { startMs, endMs, columns: [], conflicts: 0, missing };
  }

  override async *usage(selector: UsageSelector): AsyncGenerator<HostUsage> {
    const unmoved = this.#usable().migration.unmovedIn(allTime);
    if (unmoved !== undefined) yield { hostId: "", series: [], recentMs: 0, missing: [unmoved] };
    yield* super.usage(selector);
  }

  /** A worker would not know what the servers have lost, or what has yet to move. */
  override async snapshot(request: SnapshotRequest): Promise<StoreSnapshot | undefined> {
    return this.#missingIn(request.range, request.hostIds).length > 0
      ? undefined
      : await super.snapshot(request);
  }

  /** Describes what a range may lack, apart from the damage that the engine knows. */
  #missingIn({ startMs, endMs }: TimeRange, hostIds: readonly string[] | undefined): string[] {
    const { watch, migration } = this.#usable();
    const range = { startMs, endMs };
    const unmoved = migration.unmovedIn(range);
    const keptFromMs = this.#deps.now() - this.#usable().expiry.samplesMs;
    const losses = migration.losses.filter(
      (loss) => loss.range.endMs >= keptFromMs && overlaps(loss, { range, hostIds }),
    );
    return [
      ...(unmoved === undefined ? [] : [unmoved]),
      ...watch.lossesIn(range, keptFromMs),
      ...losses.map(({ reason }) => reason),
    ];
  }

  override async *series(selector: SeriesSelector): AsyncGenerator<HostSeries> {
    yield* super.series(await this.#forListing(selector));
  }

  override async metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]> {
    return await super.metrics(await this.#forListing(selector));
  }

  /** Only the catalogue has the series whose samples have not moved, and it is used without a range. */
  async #forListing(selector: SeriesSelector): Promise<SeriesSelector> {
    const { migration } = this.#usable();
    if (migration.unmovedIn(selector.range ?? allTime) === undefined) return selector;
    await migration.waitForHosts();
    const { range: _, ...rest } = selector;
    return { ...rest, skipsEmpty: false, isForLabelNames: false };
  }

  override async targets(selector: SeriesSelector): Promise<readonly SeriesTarget[] | undefined> {
    return this.#isUnmoved(selector.range) ? undefined : await super.targets(selector);
  }

  override async labelValues(
    label: string,
    selector: SeriesSelector,
  ): Promise<readonly string[] | undefined> {
    return this.#isUnmoved(selector.range) ? undefined : await super.labelValues(label, selector);
  }

  override async labelCounts(signal?: AbortSignal, memory?: MemoryAccount): Promise<LabelCounts> {
    await this.#usable().migration.waitForHosts();
    return await super.labelCounts(signal, memory);
  }

  #isUnmoved(range: TimeRange = allTime): boolean {
    return this.#usable().migration.unmovedIn(range) !== undefined;
  }

  /** Until the hosts have moved, instant queries select samples, which is partial instead of failing. */
  override isLatestCostly(atMs: number, hostIds?: readonly string[]): boolean {
    return this.#connection?.migration.hasHosts === false || super.isLatestCostly(atMs, hostIds);
  }

  override async latest(...args: Parameters<CompleteStore["latest"]>): Promise<readonly HostLatest[]> {
    await this.#usable().migration.waitForHosts();
    return await super.latest(...args);
  }

  override async hosts(request: HostsRequest): Promise<readonly HostEntry[]> {
    await this.#usable().migration.waitForHosts();
    return await super.hosts(request);
  }

  /** It waits for the old metadata, which would otherwise replace the new. */
  override async setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    await this.#usable().migration.waitForHosts();
    await super.setMetadata(hostId, metadata);
  }

  /** @throws {StoreError} STORE_UNAVAILABLE during a migration, because a backup would lack what has not moved */
  override async *partitions(after?: Partition): AsyncGenerator<Partition> {
    this.#usable().migration.assertFinished();
    yield* super.partitions(after);
  }

  override async *exportPartition(partition: Partition): AsyncGenerator<Fragment> {
    this.#usable().migration.assertFinished();
    yield* super.exportPartition(partition);
  }

  override async *exportChunks(partitions: readonly Partition[]): AsyncGenerator<ExportedChunk> {
    this.#usable().migration.assertFinished();
    yield* super.exportChunks(partitions);
  }

  /** @throws {StoreError} STORE_UNAVAILABLE also while a replica that could be promoted is down or behind */
  override async deleteSamples(deletion: Deletion): Promise<void> {
    let contents = this.contents;
    await this.#usable().watch.deleteOnAllReplicas(
      (primary) => hasTag(primary, manifestTag),
      async () => {
        await this.#delete(deletion);
        contents = this.contents;
      },
    );
    // This fails if the replicas have confirmed the log of a new primary that lacks the delete.
    await contents?.peers?.catchUp();
  }

  async #delete(deletion: Deletion): Promise<void> {
    const { migration, watch } = this.#usable();
    await migration.cover(deletion);
    await super.deleteSamples(deletion);
    await watch.announceDelete();
  }

  /** @throws {StoreError} STORE_UNAVAILABLE during a migration, which could bring the samples back */
  override async trim(beforeMs: number): Promise<TrimResult> {
    this.#usable().migration.assertFinished();
    return await super.trim(beforeMs);
  }

  /**
   * Applies the current retention of each host; see {@link CleanResult}. It also moves what a paused process of an earlier release has
   * written since the migration.
   *
   * @throws {StoreError} STORE_UNAVAILABLE if a clean is already running or servers do not respond; completed work is kept
   */
  async clean(options: CleanOptions = {}): Promise<CleanResult> {
    const { servers, commands, expiry, migration } = this.#usable();
    this.#cleaner ??= new SegmentCleaner({
      ...this.#options,
      servers: commandsOf(servers),
      commands,
      blobPrefix: `${this.#keys.prefix}:blob:{`,
      expiry,
      now: this.#deps.now,
      longest: () => this.#longest(),
      // Expired samples are deleted again if they return, and must not fill Redis while a replica is away.
      store: {
        hosts: (request) => this.hosts(request),
        pack: (closedBeforeMs) => this.pack(closedBeforeMs),
        series: (selector) => this.series(selector),
        deleteSamples: (deletion) => this.#delete(deletion),
      },
      trim: (beforeMs, seriesBeforeMs) => super.trim(beforeMs, seriesBeforeMs),
      segments: () => this.contents?.segments.all.map(({ info }) => info) ?? [],
    });
    const signal = AbortSignal.any([
      this.#closed.signal,
      ...(options.signal === undefined ? [] : [options.signal]),
    ]);
    if (!options.isDry) await migration.sweep();
    const result = await this.#cleaner.clean({ ...options, signal });
    if (!options.isDry) await this.#renew();
    return result;
  }

  /** Returns the longest retentions of the known hosts. With a function, it takes O(hosts). */
  #longest(): Lifetimes {
    const { retentionMs, hostRetentionMs } = this.#options;
    const given = [this.#deps.options?.retentionMs, this.#deps.options?.hostRetentionMs];
    const catalogue = this.contents?.catalogue;
    const hostIds = given.some((one) => typeof one === "function")
      ? [...(catalogue?.hostIds() ?? []), ...(catalogue?.evicted.ids() ?? [])]
      : [""];
    const longestOf = (ofHost: (hostId: string) => number): number =>
      hostIds.reduce((longest, hostId) => Math.max(longest, ofHost(hostId)), 0);
    return { samplesMs: longestOf(retentionMs), hostsMs: longestOf(hostRetentionMs) };
  }

  /** Renews the expiry of the manifest and of this process's journals, and drops the segments that have expired. It never rejects, because the next call tries again. */
  #renew(): Promise<void> {
    this.#renewing = this.#renewing
      .then(async () => {
        const { expiry } = this.#usable();
        await expiry.raise();
        await this.#prolongKeys();
        const expired = await expiry.expiredOf(
          this.contents?.segments.all.map(({ info }) => info.name) ?? [],
        );
        if (expired.size > 0) await this.maintain(({ merger }) => merger.drop(expired));
      })
      .catch(() => {});
    return this.#renewing;
  }

  async #prolongKeys(): Promise<void> {
    const { commands, expiry } = this.#services.connection!;
    const lifetimeMs = expiry.lifetimeMs(this.contents?.segments.all.map(({ info }) => info.name) ?? []);
    // The manifest must outlast the journals, or they would pass for the rest of a lost store.
    const keys = this.#services.engineKeys.all;
    await commands.send(manifestTag, ...keys.map((key) => prolong(key, lifetimeMs + 2 * renewalMs)));
    for (const generation of this.contents?.journal.head.generations ?? []) {
      const file = await generation.file;
      if (file instanceof RedisJournal) await file.prolong(lifetimeMs);
    }
  }

  /** Returns within about a second. For servers that do not respond in that time, it reports the last known values. */
  override async stats(): Promise<RedisStoreStats> {
    const { servers, watch, migration } = this.#usable();
    const [own, ofServers, health] = await Promise.all([super.stats(), watch.stats(), watch.health()]);
    const { warnings, redundancyWarnings } = assessServers(servers, health, this.#options.copies);
    const { strandedSlots } = servers;
    const ofManifest =
      strandedSlots.get(slotOf(manifestTag)) ??
      health.find(({ name }) => name === this.#services.manifestPrimary)?.problem;
    const unavailable = watch.guard.refusal?.reason ?? ofServers.unavailable ?? ofManifest ?? own.unavailable;
    const { notice } = migration;
    return {
      ...own,
      bytes: ofServers.bytes,
      damage: [...ofServers.damage, ...own.damage, ...migration.losses.map(({ reason }) => reason)],
      warnings: [...warnings, ...(own.warnings ?? [])],
      ...(notice !== undefined && { migration: notice }),
      redundancyWarnings,
      ...(unavailable === undefined
        ? {
            unavailableShards: [...(ofServers.unavailableShards ?? []), ...strandedSlots.values()],
            avoidsUnavailableShards: true,
          }
        : { unavailable: ofServers.unavailable ?? unavailable }),
    };
  }

  /**
   * Checks now whether the servers have lost data, so that {@link lossRecords} is up to date. It takes two seconds if they have.
   *
   * @throws {StoreError} STORE_UNAVAILABLE if a primary cannot be checked
   */
  async checkForLosses(): Promise<void> {
    await this.#usable().watch.check();
  }

  /** Backups know the store by the id in its marks, so the engine's losses get that id too. */
  override async lossRecords(): Promise<readonly Loss[]> {
    const { watch, migration } = this.#usable();
    const { storeId } = this;
    const own = [...(await super.lossRecords()), ...migration.losses].map((loss) => ({
      ...loss,
      copies: loss.copies.map((copy) => ({ ...copy, storeId })),
    }));
    return [...watch.takeLosses(), ...own];
  }

  override async endLoss(id: string): Promise<void> {
    const { watch, migration } = this.#usable();
    await watch.endLoss(id);
    await migration.endLoss(id);
    await super.endLoss(id);
  }

  /** Returns the health of each primary, on which {@link stats} is based. The list is empty while the store is not open. */
  async health(): Promise<readonly ServerHealth[]> {
    return (await this.#connection?.watch.health()) ?? [];
  }

  get #connection(): SegmentServices["connection"] {
    return this.#closed.signal.aborted ? undefined : this.#services.connection;
  }

  #usable(): NonNullable<SegmentServices["connection"]> {
    const connection = this.#connection;
    if (connection === undefined) throw new StoreError("STORE_NOT_OPEN", "the store is not open");
    return connection;
  }
}

/** It keeps the getters of a result, which compute lists only for the readers that need them. */
function withMissing<T extends { readonly missing: readonly string[] }>(
  result: T,
  more: readonly string[],
): T {
  const missing = { value: [...more, ...result.missing], enumerable: true };
  return Object.create(Object.prototype, { ...Object.getOwnPropertyDescriptors(result), missing });
}
