import { setTimeout as delay } from "node:timers/promises";
import { nextQueryTurn } from "@mon/base/node";
import {
  blockMs,
  type ColumnSlice,
  type CompiledMatchers,
  compileMatchers,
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
  type StoreStats,
  type WriteFate,
} from "@mon/store";
import type {
  ChangeLog,
  CompleteStore,
  ExportedChunk,
  HostsRequest,
  HostUsage,
  ImportReceipt,
  LabelCounts,
  Loss,
  PackResult,
  SeriesTarget,
  StoreLimits,
  TrimResult,
  UsageSelector,
} from "@mon/store/internal";
import {
  BaseStore,
  ConflictGuard,
  countLabels,
  type LatestControl,
  latestOfHosts,
  listHostsWhole,
  listMetricsInTurns,
  type MemoryAccount,
  type SeriesLimits,
  selectSeriesInTurns,
} from "@mon/store/internal";
import { checkArguments } from "./argument-check.ts";
import { logChangeScript } from "./changes/change-writer.ts";
import type { CleanOptions, CleanResult } from "./clean/cleaner.ts";
import { deleteSamples } from "./delete/delete-samples.ts";
import * as deleteScripts from "./delete/scripts.ts";
import { TrimCutoff } from "./delete/trim-cutoff.ts";
import { hostIdRule, isHostId, KeySpace } from "./keys/key-space.ts";
import * as queueScripts from "./queue/queue-scripts.ts";
import type { ReportQueue } from "./queue/report-queue.ts";
import { exportChunks } from "./read/chunk-export.ts";
import { fingerprintsOf } from "./read/day-listing.ts";
import { firstTimestamps } from "./read/host-index.ts";
import { hostsWithoutMatch } from "./read/hosts-without-match.ts";
import { targetsOf } from "./read/listed-ahead.ts";
import type { CacheUse } from "./read/lru-cache.ts";
import { newestScript, omittingScript } from "./read/newest-probe.ts";
import { exportPartition } from "./read/partition-export.ts";
import { listPartitions } from "./read/partitions.ts";
import { pickScript } from "./read/pick-script.ts";
import {
  unexpiredFragments,
  unexpiredLatest,
  unexpiredRuns,
  unexpiredSeries,
  unexpiredSlices,
} from "./read/unexpired.ts";
import { listUsage } from "./read/usage-list.ts";
import { openServers } from "./servers/redis-servers.ts";
import { assessServers } from "./servers/redundancy.ts";
import { commandsOf } from "./servers/server-commands.ts";
import type { Servers } from "./servers/servers.ts";
import { type ResolvedStoreOptions, resolveStoreOptions } from "./store-options.ts";
import { createParts, type RedisStoreDeps, type StoreParts } from "./store-parts.ts";
import { RecordHash } from "./upkeep/record-hash.ts";
import type { ServerHealth } from "./upkeep/server-health.ts";
import { describeHost } from "./write/describe-host.ts";
import { importPartition } from "./write/partition-import.ts";
import * as scripts from "./write/scripts.ts";
import { WrittenValues } from "./write/written-values.ts";

/** Statistics of a Redis store. */
export interface RedisStoreStats extends StoreStats {
  /** The number of hosts whose series and metadata are in memory. These are the hosts that reported recently. */
  readonly hostsInMemory: number;
}

type State = "new" | "opening" | "open" | "closing" | "closed";

/** The number of hosts that are read in one round trip. */
const hostsPerPage = 512;
/** The number of pages requested concurrently, so that the server works on the next while this process decodes the previous. */
const pagesAtOnce = 4;
/** If hosts have more series than this on average, instant queries select single series instead of reading whole reports. */
const wideHostSeries = 100;
/** How long to wait for a count of hosts and series; after that the last count is returned. */
const countMsMax = 1_000;

/**
 * A {@link MetricStore} in Redis: a single server, a primary under sentinels, or a cluster. Several brokers can share it. Each
 * sees the writes of the others through Redis alone, without exchanging messages.
 */
export class RedisStore extends BaseStore implements CompleteStore {
  readonly kind = "redis";
  override readonly importsColumns: boolean = true;
  override readonly writesColumns: boolean = true;
  readonly selectsFlags: boolean = true;
  readonly changes: undefined = undefined;
  readonly #deps: RedisStoreDeps;
  readonly #options: ResolvedStoreOptions;
  readonly #keys: KeySpace;
  readonly #conflictGuard: ConflictGuard;
  readonly #writtenValues: WrittenValues;
  #limits: SeriesLimits;
  #state: State = "new";
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #parts: StoreParts | undefined;
  readonly #closed = new AbortController();
  readonly #writes = new Set<Promise<unknown>>();

  /** @throws {RangeError} when an option is out of range */
  constructor(deps: RedisStoreDeps) {
    super();
    checkArguments("RedisStore", deps);
    this.#deps = deps;
    this.#options = resolveStoreOptions(deps.options);
    this.#keys = new KeySpace(this.#options.prefix);
    this.#limits = limitsOf(this.#options);
    const { now } = deps;
    this.#conflictGuard = new ConflictGuard({
      select: (selector) => this.#selectOfHost(selector),
      now,
      isShared: true,
    });
    this.#writtenValues = new WrittenValues(now, this.#options.hostBytesMax / 4);
  }

  /** It is `memory` while a primary has no append-only file, and writes wait for none of its replicas. */
  get durability(): Durability {
    return this.#parts?.watch.guard.durability ?? "process";
  }

  /** The lowest number of servers that a write now waits for. */
  get copies(): number {
    return this.#parts?.watch.guard.copiesMin ?? 1;
  }

  /** The servers, for status and metrics; undefined while the store is not open. */
  get servers(): Servers | undefined {
    return this.#parts?.servers;
  }

  /** The report queue, which is kept on the same servers; undefined while the store is not open. */
  get queue(): ReportQueue | undefined {
    return this.#parts?.queue;
  }

  /**
   * The records in which each broker publishes its retention settings.
   *
   * @throws {StoreError} STORE_NOT_OPEN
   */
  get retentionRecords(): RecordHash {
    return new RecordHash(commandsOf(this.#usable().servers), this.#keys.retention());
  }

  /** The records in which brokers note deletes and expiry cutoffs for their backups. @throws {StoreError} STORE_NOT_OPEN */
  get removalRecords(): RecordHash {
    return new RecordHash(commandsOf(this.#usable().servers), this.#keys.removals());
  }

  /** Identifies the content of the servers, the same for all brokers that share it; an emptied store gets a new one. */
  get storeId(): string | undefined {
    return this.#parts?.watch.storeId;
  }

  /**
   * Connects to the servers, and verifies that they are the kind of deployment that the options describe.
   *
   * @throws {StoreError} STORE_UNUSABLE, STORE_UNAVAILABLE, STORE_VERSION_UNKNOWN
   */
  open(): Promise<void> {
    if (this.#state !== "new") return Promise.reject(notOpen(this.#state));
    this.#state = "opening";
    this.#opening = this.#open();
    return this.#opening;
  }

  async #open(): Promise<void> {
    let servers: Servers | undefined;
    try {
      servers = await openServers(this.#deps.servers, {
        probeKey: new KeySpace(this.#options.prefix).probe(""),
        scripts: [
          ...Object.values(scripts),
          ...Object.values(queueScripts),
          ...Object.values(deleteScripts),
          logChangeScript,
          pickScript,
          newestScript,
          omittingScript,
        ],
        now: this.#deps.now,
      });
      const parts = createParts(servers, this.#deps, {
        keys: this.#keys,
        options: this.#options,
        limits: this.#limits,
        write: (fragments) => this.#write(fragments, false),
        isWriting: () => this.#writes.size > 0,
      });
      await parts.watch.start();
      this.#parts = parts;
      this.#state = "open";
      parts.lostKeys.start();
    } catch (error) {
      this.#state = "closed";
      await servers?.close();
      throw error;
    }
  }

  /**
   * Records on the servers that the store belongs to this cluster of brokers. Call it once the cluster has a name.
   *
   * @throws {StoreError} STORE_UNUSABLE if the store belongs to another cluster; STORE_UNAVAILABLE if the servers do not respond
   */
  async claim(): Promise<void> {
    await this.#usable().watch.claim();
  }

  /**
   * Reads the series of all hosts into memory, which the first query would otherwise have to wait for. Writes do not need them.
   *
   * @throws {StoreError} STORE_UNAVAILABLE
   */
  async loadSeries(): Promise<void> {
    await this.#usable().mirror.refresh();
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
    const parts = this.#parts;
    await parts?.lostKeys.close();
    await parts?.backlog.close();
    await Promise.allSettled(this.#writes);
    this.#parts = undefined;
    await parts?.watch.close();
    await parts?.encoder.close();
    await parts?.writerHosts.close();
    await parts?.servers.close();
    this.#state = "closed";
  }

  configure(limits: StoreLimits): void {
    this.#limits = limitsOf(resolveStoreOptions({ ...this.#limits, ...limits }));
    if (this.#parts === undefined) return;
    this.#parts.mirror.catalogue.configure(this.#limits);
    this.#parts.writer.limits = this.#limits;
  }

  async write(fragments: readonly Fragment[]): Promise<readonly WriteFate[]> {
    this.#usable();
    return this.#conflictGuard.write(fragments, async (some, screen) => {
      const screened = this.#writtenValues.screen(some, screen);
      const written = await this.#guardedWrite(
        some.filter((_, i) => screened[i] === undefined),
        true,
      );
      let next = 0;
      return screened.map((result) => result ?? written[next++]!);
    });
  }

  /** Reads the selector's only host. Unlike {@link select}, it needs no server but that host's. */
  async *#selectOfHost({ hostIds, matchers = [], range }: SampleSelector): AsyncGenerator<HostRuns> {
    const hostId = hostIds![0]!;
    const compiled = compileMatchers(matchers);
    for await (const { columns, missing } of this.read({
      hostId,
      ...range,
      wants: (series) => compiled.matchesSeries(series),
    }))
      yield { hostId, runs: columns, missing };
  }

  async #guardedWrite(fragments: readonly Fragment[], isLimited: boolean): Promise<readonly WriteFate[]> {
    const { guard } = this.#usable().watch;
    const { refusal } = guard;
    if (refusal !== undefined) return fragments.map(() => refusal);
    return guard.withDurability(await this.#write(fragments, isLimited));
  }

  #write(fragments: readonly Fragment[], isLimited: boolean): Promise<readonly WriteFate[]> {
    const { columnWriter, watch, changes } = this.#usable();
    const written = columnWriter
      .write(fragments, isLimited)
      .then((results) => changes.written(fragments, results));
    this.#writes.add(written);
    const done = (results: readonly WriteFate[]): void => {
      this.#writes.delete(written);
      watch.written(fragments, results);
    };
    written.then(done, () => done([]));
    return written;
  }

  /** Gives undefined while a primary is unreachable, or a process of release 0.2.0 has used the servers within ten minutes. */
  override async askChanges(signal?: AbortSignal): Promise<ChangeLog | undefined> {
    return this.#usable().changeReader.refresh(signal ? { signal } : {});
  }

  async *series(selector: SeriesSelector): AsyncGenerator<HostSeries> {
    const { mirror } = this.#usable();
    const hosts = selectSeriesInTurns(
      mirror.catalogue,
      await this.#withHostsInRange(await mirror.refreshFor(selector)),
      () => nextQueryTurn(selector.signal),
      mirror.stored,
    );
    yield* unexpiredSeries(hosts, selector.range, this.#deps.expiry?.());
  }

  /** The catalogue knows when a host last reported, but only its index shows whether it did in a past range. */
  async #withHostsInRange(selector: SeriesSelector): Promise<SeriesSelector> {
    const { range, checksRange } = selector;
    if (!checksRange || range === undefined || range.endMs > this.#deps.now() - blockMs) return selector;
    return { ...selector, hostIds: [...(await this.#firstTimestamps({ ...selector, range })).keys()] };
  }

  override async nextSampleMs(selector: SampleSelector): Promise<number> {
    await this.#usable().mirror.refresh();
    const timestampsMs = [...(await this.#firstTimestamps(selector)).values()];
    return timestampsMs.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  }

  #firstTimestamps({ hostIds, range, signal }: SampleSelector): Promise<Map<string, number>> {
    const parts = this.#usable();
    const ids = hostIds ?? Array.from(parts.mirror.registered(), ({ hostId }) => hostId);
    return firstTimestamps(parts, ids, range, signal);
  }

  async *read(request: ReadRequest): AsyncGenerator<ColumnSlice> {
    yield* unexpiredSlices(this.#usable().reader.read(request), request, this.#deps.expiry?.());
  }

  /** Reads up to 64 hosts in the round trips that a single host needs. It fetches only the data of the selected series. */
  override async *select(selector: SampleSelector): AsyncGenerator<HostRuns> {
    const { mirror, selections, reader } = this.#usable();
    const hosts = selections.list(await mirror.refreshForSamples(selector));
    const { range } = selector;
    const expiry = this.#deps.expiry?.();
    yield* unexpiredRuns(reader.select(unexpiredSeries(hosts, range, expiry), selector), range, expiry);
  }

  /** Lists the targets that {@link select} would search. It gives undefined unless the selector has a range and `isApproximate`. */
  override async targets({
    range,
    ...selector
  }: SeriesSelector): Promise<readonly SeriesTarget[] | undefined> {
    const { mirror, selections } = this.#usable();
    if (range === undefined || !selector.isApproximate) return undefined;
    const hosts = selections.list(await mirror.refreshForSamples({ ...selector, range }));
    const targets: (readonly SeriesTarget[])[] = [];
    for await (const host of hosts) targets.push(targetsOf(host));
    return targets.flat();
  }

  override async *usage(selector: UsageSelector): AsyncGenerator<HostUsage> {
    yield* listUsage({ ...this.#usable(), keys: this.#keys }, selector);
  }

  /** Whether `latest` is expensive. It fetches the whole newest report of every series list that a host has had. */
  override get isLatestCostly(): boolean {
    const catalogue = this.#parts?.mirror.catalogue;
    return catalogue !== undefined && catalogue.series > wideHostSeries * catalogue.hosts;
  }

  /** How often reads found series lists, fragments and pages in the caches. */
  get cacheUse(): CacheUse {
    return this.#parts?.caches.use ?? { lookups: 0, hits: 0, bytes: 0 };
  }

  /** Takes three round trips to each server for a page of hosts, and three more for the hosts whose series have changed. */
  async latest(
    hostIds: readonly string[],
    matchers?: CompiledMatchers,
    _sinceMs?: number,
    control?: LatestControl,
  ): Promise<readonly HostLatest[]> {
    const { mirror } = this.#usable();
    const { catalogue, stored } = mirror;
    const latestOf = async (page: readonly string[]): Promise<HostLatest[]> => {
      await mirror.update(page.filter((hostId) => !catalogue.evicted.has(hostId)));
      return latestOfHosts(catalogue, page, nextQueryTurn, stored, matchers, undefined, control);
    };
    const pages: string[][] = [];
    for (let begin = 0; begin < hostIds.length; begin += hostsPerPage)
      pages.push(hostIds.slice(begin, begin + hostsPerPage).filter(isHostId));
    const latest: HostLatest[] = [];
    for (let begin = 0; begin < pages.length; begin += pagesAtOnce) {
      const some = pages.slice(begin, begin + pagesAtOnce).map(latestOf);
      for (const part of await Promise.all(some)) latest.push(...part);
    }
    return unexpiredLatest(latest, this.#deps.expiry?.());
  }

  async hosts(request: HostsRequest): Promise<readonly HostEntry[]> {
    const { mirror } = this.#usable();
    await mirror.refresh();
    // Each listed host costs a read of its newest values, so hosts that cannot match are excluded first.
    const skipped = await hostsWithoutMatch(mirror, request);
    const page = await listHostsWhole(mirror.catalogue, request, mirror.stored, skipped);
    const entries: HostEntry[] = [];
    for (let begin = 0; begin < page.length; begin += hostsPerPage) {
      const part = page.slice(begin, begin + hostsPerPage);
      const instants = await mirror.lastSeenOf(part.map(({ hostId }) => hostId));
      for (const [i, entry] of part.entries()) entries.push({ ...entry, lastSeenMs: instants[i] ?? 0 });
    }
    return entries;
  }

  async metrics(selector: SeriesSelector): Promise<readonly MetricEntry[]> {
    const { mirror } = this.#usable();
    return listMetricsInTurns(
      mirror.catalogue,
      await this.#withHostsInRange(await mirror.refreshFor(selector)),
      () => nextQueryTurn(selector.signal),
      mirror.stored,
    );
  }

  override async labelCounts(signal?: AbortSignal, memory?: MemoryAccount): Promise<LabelCounts> {
    const { mirror } = this.#usable();
    await mirror.refresh();
    return countLabels(mirror.catalogue, mirror.stored, () => nextQueryTurn(signal), { signal, memory });
  }

  async setMetadata(hostId: string, metadata: Readonly<Record<string, string>>): Promise<void> {
    const { servers, registry } = this.#usable();
    if (!isHostId(hostId))
      throw new RangeError(`expected a host id of ${hostIdRule}, got ${JSON.stringify(hostId)}`);
    const nowMs = Math.floor(this.#deps.now());
    const retentionMs = this.#options.hostRetentionMs(hostId);
    const expireAtMs = Number.isFinite(retentionMs) ? nowMs + retentionMs : undefined;
    await describeHost({ servers, keys: this.#keys }, { hostId, metadata, nowMs, expireAtMs });
    await registry.registerHosts([hostId]);
  }

  async trim(beforeMs: number): Promise<TrimResult> {
    const before = (): number => beforeMs;
    const { trimmer, servers, changes } = this.#usable();
    await new TrimCutoff(commandsOf(servers), this.#keys.trimmed()).raise(beforeMs);
    const { hosts, series } = await changes.removing(() =>
      trimmer.trim({ blocksBefore: before, seriesBefore: before }),
    );
    return { beforeMs, hostsRemoved: hosts, seriesRemoved: series };
  }

  /** Rewrites the fragments, chunks and segments with matching samples, host by host. Any broker may write and pack meanwhile. */
  async deleteSamples(deletion: Deletion): Promise<void> {
    const { chunkVersion = () => 1, now } = this.#deps;
    const { retentionMs } = this.#options;
    const write = (fragments: readonly Fragment[]) => this.#write(fragments, false);
    const deps = { ...this.#usable(), store: this, chunkVersion, now, retentionMs, write };
    await this.#conflictGuard.whileDeleting(deletion, () =>
      deps.changes.removing(() => deleteSamples(deps, deletion)),
    );
    await this.#usable().watch.announceDelete();
  }

  override forgetSeries(): void {
    this.#parts?.writerHosts.reloadBeforeRefusing();
  }

  /**
   * Removes data that key expiry has missed and repairs indexes, at a limited rate; see {@link CleanResult}. It applies the
   * current retention of each host.
   *
   * @throws {StoreError} STORE_UNAVAILABLE if a clean is already running or servers do not respond; completed work is kept
   */
  async clean(options: CleanOptions = {}): Promise<CleanResult> {
    const { cleaner, changes } = this.#usable();
    const signals = [this.#closed.signal, ...(options.signal === undefined ? [] : [options.signal])];
    const clean = () => cleaner.clean({ ...options, signal: AbortSignal.any(signals) });
    // This also invalidates cached results with samples that the servers have expired since the last cleaning.
    return await (options.isDry ? clean() : changes.removing(clean));
  }

  async pack(closedBeforeMs: number): Promise<PackResult> {
    const { packer, mirror, writerHosts } = this.#usable();
    writerHosts.forgetIdle(this.#options.hostIdleMs);
    try {
      return await packer.pack(closedBeforeMs, this.#closed.signal);
    } finally {
      // If a server is unreachable, its hosts stay in memory until the next call.
      await mirror.evictIdle().catch(() => {});
    }
  }

  async *partitions(): AsyncGenerator<Partition> {
    const parts = this.#usable();
    await parts.mirror.refresh();
    yield* listPartitions(
      parts,
      Array.from(parts.mirror.registered(), ({ hostId }) => hostId),
    );
  }

  async *exportPartition(partition: Partition): AsyncGenerator<Fragment> {
    const parts = this.#usable();
    if (isHostId(partition.hostId))
      yield* unexpiredFragments(exportPartition(parts, partition), this.#deps.expiry?.());
  }

  override async *exportChunks(partitions: readonly Partition[]): AsyncGenerator<ExportedChunk> {
    const valid = partitions.filter(({ hostId }) => isHostId(hostId));
    yield* exportChunks(this.#usable(), valid, this.#deps.expiry?.());
  }

  override async fingerprints(partitions: readonly Partition[]): Promise<readonly (string | undefined)[]> {
    return await fingerprintsOf(this.#usable(), partitions, this.#deps.expiry?.());
  }

  async importPartition(partition: Partition, fragments: AsyncIterable<Fragment>): Promise<ImportReceipt> {
    this.#usable();
    const count = await importPartition(partition, fragments, (batch) => this.#guardedWrite(batch, false));
    return { fragments: count, durability: this.durability };
  }

  /**
   * Returns within about a second. For servers that do not respond in that time, it reports the last known values. While a very large
   * host gains series, the counts of hosts and series may be up to a minute old.
   */
  async stats(): Promise<RedisStoreStats> {
    const { mirror, servers, watch, reader } = this.#usable();
    // If the refresh fails, the counts are stale, and the `unavailable` field of the result gives the reason.
    const counted = mirror.refreshCounts().catch(() => {});
    const [ofServers, health] = await Promise.all([
      watch.stats(),
      watch.health(),
      Promise.race([counted, delay(countMsMax, undefined, { ref: false })]),
    ]);
    const { hosts, hostsInMemory, series, seriesOverLimit } = mirror.catalogue;
    return {
      hosts,
      hostsInMemory,
      series,
      seriesOverLimit,
      conflicts: reader.conflicts,
      ...assessServers(servers, health, this.#options.copies),
      ...ofServers,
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

  override async lossRecords(): Promise<readonly Loss[]> {
    return this.#usable().watch.takeLosses();
  }

  override async endLoss(id: string): Promise<void> {
    await this.#usable().watch.endLoss(id);
  }

  /** Returns the health of each primary, on which {@link stats} is based. The list is empty while the store is not open. */
  async health(): Promise<readonly ServerHealth[]> {
    return (await this.#parts?.watch.health()) ?? [];
  }

  #usable(): StoreParts {
    if (this.#parts === undefined || this.#state !== "open") throw notOpen(this.#state);
    return this.#parts;
  }
}

function notOpen(state: State): StoreError {
  return new StoreError(
    "STORE_NOT_OPEN",
    state === "new" ? "the store is not open" : `the store is ${state}`,
  );
}

function limitsOf({ maxSeriesPerHost, maxSeriesPerSource }: SeriesLimits): SeriesLimits {
  return { maxSeriesPerHost, maxSeriesPerSource };
}
