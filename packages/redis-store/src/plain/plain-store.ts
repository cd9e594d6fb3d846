import { setTimeout as delay } from "node:timers/promises";
import {
  blockMs,
  blockStart,
  type ColumnSlice,
  type CompiledMatchers,
  type Deletion,
  type Durability,
  type Fragment,
  type HostEntry,
  type HostLatest,
  type HostSeries,
  type MetricEntry,
  type Partition,
  type ReadRequest,
  type SampleSelector,
  type SeriesSelector,
  StoreError,
  type StoreStats,
  type WriteFate,
} from "@mon/store";
import type {
  CompleteStore,
  HostsRequest,
  HostUsage,
  ImportReceipt,
  Loss,
  PackResult,
  StoreLimits,
  TrimResult,
  UsageSelector,
} from "@mon/store/internal";
import { BaseStore, ConflictGuard, MetricTally, murmur3, type WriteScreen } from "@mon/store/internal";
import { checkArguments } from "../argument-check.ts";
import type { CleanOptions, CleanResult } from "../cleaning.ts";
import { hostIdRule, isHostId } from "../keys/key-space.ts";
import { resolveServersOptions } from "../options.ts";
import { RecordHash } from "../record-hash.ts";
import { assessServers } from "../servers/redundancy.ts";
import type { ServerHealth } from "../servers/server-health.ts";
import { ServerWatch, type ServerWatchDeps } from "../servers/server-watch.ts";
import type { ServersStatus } from "../servers/servers.ts";
import { discoverTopology, isPrimaryAt } from "../servers/topology-source.ts";
import { type AllStoreOptions, resolveStoreOptions } from "../store-options.ts";
import { type PlainServersOptions, withClientSettings } from "./client-settings.ts";
import type { PlainContext } from "./context.ts";
import { importPartition } from "./partition-import.ts";
import { PlainCleaner } from "./plain-cleaner.ts";
import { deletePlainSamples } from "./plain-deleter.ts";
import { hostIds, mapHosts, readHostEntry, readLatest, selectSeries, writeMetadata } from "./plain-hosts.ts";
import { PlainKeys } from "./plain-keys.ts";
import { PlainQueue, type PlainQueueOptions } from "./plain-queue.ts";
import { readIndex, readReports, readSlices } from "./plain-reader.ts";
import { PlainReplicas } from "./plain-replicas.ts";
import { PlainServers } from "./plain-servers.ts";
import { listUsage } from "./plain-usage.ts";
import { PlainWriter } from "./plain-writer.ts";
import { SeriesCounter } from "./series-counter.ts";
import { SeriesLimiter } from "./series-limiter.ts";
import { TrimCutoff } from "./trim-cutoff.ts";

/** How a plain store keeps data. Retention counts from the timestamp of each report. */
export type PlainRedisStoreOptions = Omit<AllStoreOptions, "hostIdleMs" | "chunkCacheBytesMax"> & {
  /**
   * Whether the host id in a key is in braces, as in `monitor:hosts:{web-1}`. Default true. Without them, a cluster spreads the keys
   * of each host over all its shards. The choice is recorded in a new store, which cannot be opened with the other one.
   */
  readonly hashTags?: boolean;
};

/** Collaborators and options of a plain store. */
export interface PlainRedisStoreDeps extends ServerWatchDeps {
  /** The servers and connection settings. `connectionsPerNode`, `bulkBytesMax` and the circuit breaker's options apply only to reads from replicas. */
  readonly servers: PlainServersOptions;
  readonly options?: PlainRedisStoreOptions;
  readonly queue?: PlainQueueOptions;
}

/** How long `stats` waits for a new count of hosts and series, in milliseconds. */
const countMsMax = 1_000;

/**
 * A `MetricStore` that keeps each report as JSON in a key of its own, where any Redis client can read it. `PlainKeys`
 * lists the keys. Every query is answered from Redis, so brokers that share the store see each other's writes at once.
 */
export class PlainRedisStore extends BaseStore implements CompleteStore {
  readonly kind = "redis";
  readonly changes: undefined = undefined;
  /** The report queue, which is kept on the same servers. */
  readonly queue: PlainQueue;
  /** The records in which each broker publishes its retention settings. */
  readonly retentionRecords: RecordHash;
  /** The records in which brokers note deletes and expiry cutoffs for their backups. */
  readonly removalRecords: RecordHash;
  readonly #context: PlainContext;
  readonly #watch: ServerWatch;
  readonly #limiter: SeriesLimiter;
  readonly #counter: SeriesCounter;
  readonly #writer: PlainWriter;
  readonly #guard: ConflictGuard;
  readonly #writes = new Set<Promise<unknown>>();
  readonly #closed = new AbortController();
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #isOpen = false;
  #isCleaning = false;
  #conflicts = 0;

  /** @throws {RangeError | TypeError} when an option is invalid */
  constructor(deps: PlainRedisStoreDeps) {
    super();
    checkArguments("PlainRedisStore", deps);
    const { hashTags = true, ...common } = deps.options ?? {};
    if (typeof hashTags !== "boolean")
      throw new TypeError(`expected hashTags to be a boolean, got ${hashTags}`);
    const options = resolveStoreOptions(common);
    const keys = new PlainKeys(options.prefix, hashTags);
    const settings = withClientSettings(deps.servers);
    const connection = resolveServersOptions(settings);
    const servers = new PlainServers(connection, deps.now, keys);
    const replicas = new PlainReplicas(settings, keys, deps.now);
    this.#watch = new ServerWatch(
      {
        servers,
        keys: keys.shared,
        topologyRefusal: () => servers.topologyRefusal,
        layout: "plain",
        hashTags,
        policy: options,
        isPrimary: (address) => isPrimaryAt(address, connection),
        discover: () => discoverTopology(connection),
      },
      deps,
    );
    this.#context = { servers, replicas, keys, options, guard: this.#watch.guard, now: deps.now };
    this.#limiter = new SeriesLimiter(this.#context);
    this.#counter = new SeriesCounter(this.#context, this.#limiter);
    this.#writer = new PlainWriter(this.#context, this.#limiter, () => this.#counter.invalidate());
    this.#guard = new ConflictGuard({
      select: (selector) => this.select(selector),
      now: deps.now,
      isShared: true,
    });
    this.queue = new PlainQueue(this.#context, deps.queue);
    this.retentionRecords = new RecordHash(servers, keys.shared.retention());
    this.removalRecords = new RecordHash(servers, keys.shared.removals());
  }

  /** It is `memory` while a primary has no append-only file, and writes wait for none of its replicas. */
  get durability(): Durability {
    return this.#watch.guard.durability;
  }

  /** The lowest number of servers that a write now waits for. */
  get copies(): number {
    return this.#watch.guard.copiesMin;
  }

  /** The servers, for status and metrics. */
  get servers(): ServersStatus {
    return this.#context.servers;
  }

  /** Identifies the content of the servers; an emptied store gets a new id. Undefined before the store is open. */
  get storeId(): string | undefined {
    return this.#watch.storeId;
  }

  /**
   * Connects to the servers. It may be called again after a failure.
   *
   * @throws {StoreError} STORE_UNUSABLE, also for keys of the packed layout; STORE_UNAVAILABLE; STORE_VERSION_UNKNOWN
   */
  async open(): Promise<void> {
    if (this.#closed.signal.aborted) throw new StoreError("STORE_NOT_OPEN", "the store is closed");
    this.#opening ??= this.#open();
    await this.#opening;
  }

  async #open(): Promise<void> {
    try {
      await this.#context.servers.open();
      await this.#watch.start();
      this.#isOpen = true;
    } catch (error) {
      this.#context.servers.reset();
      this.#opening = undefined;
      throw error;
    }
  }

  close(): Promise<void> {
    this.#closed.abort();
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await Promise.allSettled([this.#opening, ...this.#writes]);
    if (this.#isOpen) await this.#watch.close();
    this.#context.servers.close();
    await this.#context.replicas.close();
  }

  /** Marks the store as the cluster's. @throws {StoreError} STORE_UNUSABLE when it is another cluster's; STORE_UNAVAILABLE */
  async claim(): Promise<void> {
    this.#assertOpen();
    await this.#watch.claim();
  }

  configure(limits: StoreLimits): void {
    this.#limiter.configure(limits);
    this.#counter.invalidate();
  }

  write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    return this.#unlessRefused(fragments, () =>
      this.#guard.write(fragments, (some, screen) => this.#write(some, true, screen)),
    );
  }

  async #unlessRefused(
    fragments: readonly Fragment[],
    write: () => Promise<readonly WriteFate[]>,
  ): Promise<readonly WriteFate[]> {
    this.#assertOpen();
    const { guard } = this.#watch;
    const { refusal } = guard;
    return refusal === undefined ? guard.withDurability(await write()) : fragments.map(() => refusal);
  }

  async #write(
    fragments: readonly Fragment[],
    isLimited: boolean,
    screen?: WriteScreen,
  ): Promise<readonly WriteFate[]> {
    this.#assertOpen();
    const written = this.#writer.write(fragments, isLimited, screen);
    this.#writes.add(written);
    const results = await written.finally(() => this.#writes.delete(written));
    this.#watch.written(fragments, results);
    return results;
  }

  async *read(request: ReadRequest): AsyncGenerator<ColumnSlice> {
    this.#assertOpen();
    const { now, options } = this.#context;
    const losses = this.#watch.lossesIn(request, now() - options.retentionMs(request.hostId));
    for await (const slice of readSlices(this.#context, request, losses)) {
      this.#conflicts += slice.conflicts;
      yield slice;
    }
  }

  async *series(selector: SeriesSelector): AsyncGenerator<HostSeries> {
    this.#assertOpen();
    yield* selectSeries(this.#context, selector);
  }

  override async nextSampleMs({ hostIds: ids, range, signal }: SampleSelector): Promise<number> {
    this.#assertOpen();
    const context = this.#context;
    let nextMs = Number.POSITIVE_INFINITY;
    for await (const first of mapHosts(ids ?? hostIds(context), (id) => readIndex(context, id, range, 1))) {
      signal?.throwIfAborted();
      nextMs = Math.min(nextMs, ...first);
    }
    return nextMs;
  }

  override async *usage(selector: UsageSelector): AsyncGenerator<HostUsage> {
    this.#assertOpen();
    yield* listUsage(this.#context, selector);
  }

  async metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]> {
    const tally = new MetricTally();
    for await (const { series } of this.series(selector)) for (const one of series) tally.add(one, 1);
    return tally.entries();
  }

  async latest(ids: readonly string[], matchers?: CompiledMatchers): Promise<readonly HostLatest[]> {
    this.#assertOpen();
    const found: HostLatest[] = [];
    for await (const host of mapHosts(ids, (hostId) => readLatest(this.#context, hostId, matchers)))
      found.push(host);
    return found;
  }

  async hosts(request: HostsRequest): Promise<readonly HostEntry[]> {
    this.#assertOpen();
    const { limit } = request;
    if (!Number.isInteger(limit) || limit < 1)
      throw new RangeError(`expected a limit of at least 1, got ${limit}`);
    const entries: HostEntry[] = [];
    for await (const entry of mapHosts(hostIds(this.#context, request), (id) =>
      readHostEntry(this.#context, id),
    ))
      if (entries.push(entry) === limit) break;
    return entries;
  }

  async setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    this.#assertOpen();
    if (!isHostId(hostId))
      throw new RangeError(`expected a host id of ${hostIdRule}, got ${JSON.stringify(hostId)}`);
    await writeMetadata(this.#context, hostId, metadata);
    await this.#writer.list(hostId);
    this.#counter.invalidate();
  }

  async trim(beforeMs: number): Promise<TrimResult> {
    this.#assertOpen();
    const { servers, keys } = this.#context;
    await new TrimCutoff(servers, keys.shared.trimmed()).raise(beforeMs);
    return await new PlainCleaner(this.#context, { signal: this.#closed.signal })
      .trim(beforeMs)
      .finally(() => this.forgetSeries());
  }

  /** Rewrites the reports that have matching samples, one by one. */
  async deleteSamples(deletion: Deletion): Promise<void> {
    this.#assertOpen();
    await this.#watch.deleteOnAllReplicas(
      () => true,
      async () => {
        await this.#guard
          .whileDeleting(deletion, () => deletePlainSamples(this.#context, this, deletion))
          .finally(() => this.forgetSeries());
        await this.#watch.announceDelete();
      },
    );
  }

  /** Runs `PlainCleaner`. @throws {StoreError} STORE_UNAVAILABLE when it is running already, or a server fails */
  async clean(options: CleanOptions = {}): Promise<CleanResult> {
    this.#assertOpen();
    if (this.#isCleaning) throw new StoreError("STORE_UNAVAILABLE", "another cleaning is already running");
    this.#isCleaning = true;
    const signal = AbortSignal.any([this.#closed.signal, ...(options.signal ? [options.signal] : [])]);
    try {
      return await new PlainCleaner(this.#context, { ...options, signal }).clean();
    } finally {
      this.#isCleaning = false;
      this.forgetSeries();
    }
  }

  /** The plain layout is never packed. */
  async pack(): Promise<PackResult> {
    this.#assertOpen();
    return { blocks: 0, bytesBefore: 0, bytesAfter: 0 };
  }

  async *partitions(): AsyncGenerator<Partition> {
    this.#assertOpen();
    const endMs = Number.POSITIVE_INFINITY;
    for await (const hostId of hostIds(this.#context)) {
      for (let startMs = Number.NEGATIVE_INFINITY; ; ) {
        const [firstMs] = await readIndex(this.#context, hostId, { startMs, endMs }, 1);
        if (firstMs === undefined) break;
        const blockStartMs = blockStart(hostId, firstMs);
        yield { hostId, blockStartMs };
        startMs = blockStartMs + blockMs;
      }
    }
  }

  async *exportPartition({ hostId, blockStartMs }: Partition): AsyncGenerator<Fragment> {
    this.#assertOpen();
    const request = { hostId, startMs: blockStartMs, endMs: blockStartMs + blockMs - 1 };
    let problem: string | undefined;
    for await (const { timestampMs, reports, missing } of readReports(this.#context, request)) {
      problem ??= missing[0];
      for (const bytes of reports) {
        const { high, low } = murmur3(bytes);
        yield { hostId, timestampMs, idHigh: high, idLow: low, bytes };
      }
    }
    if (problem !== undefined) throw new StoreError("STORE_CORRUPT", problem);
  }

  async importPartition(partition: Partition, fragments: AsyncIterable<Fragment>): Promise<ImportReceipt> {
    const count = await importPartition(partition, fragments, (batch) =>
      this.#unlessRefused(batch, () => this.#write(batch, false)),
    );
    return { fragments: count, durability: this.durability };
  }

  /** Returns within about a second, with the last known figures if the servers do not respond. */
  async stats(): Promise<StoreStats> {
    this.#assertOpen();
    const counted = Promise.race([this.#counter.refresh(), delay(countMsMax, undefined, { ref: false })]);
    const [ofServers, health] = await Promise.all([this.#watch.stats(), this.#watch.health(), counted]);
    const assessment = assessServers(this.servers, health, this.#context.options.copies);
    const { unavailableShards } = ofServers;
    return {
      ...this.#counter.counts,
      ...ofServers,
      ...assessment,
      ...(unavailableShards && {
        unavailableShards: [...new Set([...unavailableShards, ...this.servers.strandedSlots.values()])],
      }),
      conflicts: this.#conflicts,
    };
  }

  /**
   * Checks now whether the servers have lost data, so that {@link lossRecords} is up to date. It takes two seconds if they have.
   *
   * @throws {StoreError} STORE_UNAVAILABLE if a primary cannot be checked
   */
  async checkForLosses(): Promise<void> {
    this.#assertOpen();
    await this.#watch.check();
  }

  override async lossRecords(): Promise<readonly Loss[]> {
    this.#assertOpen();
    return this.#watch.takeLosses();
  }

  override async endLoss(id: string): Promise<void> {
    this.#assertOpen();
    await this.#watch.endLoss(id);
  }

  /** Returns the health of each primary; empty while the store is not open. */
  async health(): Promise<readonly ServerHealth[]> {
    return this.#isOpen && !this.#closed.signal.aborted ? await this.#watch.health() : [];
  }

  override forgetSeries(): void {
    this.#limiter.clear();
    this.#counter.invalidate();
  }

  #assertOpen(): void {
    if (!this.#isOpen || this.#closed.signal.aborted)
      throw new StoreError("STORE_NOT_OPEN", "the store is not open");
  }
}
