import { join } from "node:path";
import type { ConnectRouter, ServiceImpl } from "@connectrpc/connect";
import type { Clock } from "@mon/base";
import type { BrokerConfig } from "@mon/config";
import type { AdminService } from "@mon/proto";
import type { BrokerIdentity } from "@mon/rpc";
import type { Logger } from "@mon/runtime";
import type { Fragment, MetricStore, Partition, WriteFate } from "@mon/store";
import type { RestoreTarget } from "@mon/store/backup";
import type { Registry } from "prom-client";
import { BackupDirectory } from "./backup-directory.ts";
import type { BackupDocument } from "./backup-documents.ts";
import type { CreatedStore } from "./create-store.ts";
import { GraceNode, type PendingMessage } from "./grace/grace-node.ts";
import type { GraceCluster, PeerGate } from "./grace/grace-peers.ts";
import type { Migrations } from "./migrations.ts";
import { QueueDrain } from "./queue/queue-drain.ts";
import { addQueueMetrics } from "./queue/queue-metrics.ts";
import { addRedisMetrics } from "./redis-metrics.ts";
import type { RedisPart } from "./redis-part.ts";
import { redisServers } from "./redis-status.ts";
import { longestRetentionMs, type Retention } from "./retention.ts";
import { ScheduledBackups } from "./scheduled-backups.ts";
import { limitsOf } from "./series-limits.ts";
import { createBackupService } from "./services/backup-service.ts";
import { createCleanService } from "./services/clean-service.ts";
import { createMigrationService } from "./services/migration-service.ts";
import { StoreDeletes } from "./store-deletes.ts";
import { Upkeep } from "./upkeep.ts";

/** What a store needs of the broker that it runs in. */
export interface StoreNodeDeps {
  readonly config: BrokerConfig;
  readonly identity: BrokerIdentity;
  readonly created: CreatedStore;
  /** Undefined for a broker in a cluster, whose store cannot be moved. */
  readonly migrations: Migrations | undefined;
  /** What backups are restored into, where that is not the store. */
  readonly restoreTarget: RestoreTarget | undefined;
  /** What backups include in addition to the store. */
  readonly backupDocuments?: readonly BackupDocument[] | undefined;
  /** Has reports written to another store. Resolves when none is being written to the one before. */
  readonly writeTo: (store: Pick<MetricStore, "write">) => Promise<void>;
  /** Stores reports that were queued. */
  readonly take: (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;
  /** Whether the broker takes no reports now. */
  readonly isRefusing: () => boolean;
  /** Which of the work on a shared store is this broker's; undefined for one that is alone. */
  readonly share: StoreShare | undefined;
  /** The clock that ages are counted from. */
  readonly clock: Clock;
  /** Says that the clock is off, against brokers or the store; undefined when it is not. */
  readonly clockProblem: () => string | undefined;
  /** What else speaks against the clock. */
  readonly clockCheck: ClockDoubt;
  /** Whether the configuration is the newest, and will stay. Until then nothing is deleted for its age. */
  readonly isConfigSettled: () => boolean;
  /** Called when what was written before may be gone. */
  readonly contentChanged: () => void;
  /** Called when the store is another one: how long it keeps data may have changed, too. */
  readonly switched: () => void;
  /** Called when a grace period has begun or ended, which changes how long data is kept. */
  readonly retentionChanged?: () => void;
  /** Undefined for a standalone broker. */
  readonly cluster?: GraceCluster | undefined;
  /** Aborted when the broker begins to stop. */
  readonly draining: AbortSignal;
  readonly logger: Logger;
}

/** What one broker does for a store that several share. */
export interface StoreShare {
  /** Whether a partition is this broker's to pack. */
  owns(partition: Partition): boolean;
  /** Whether it cleans the store. */
  readonly isCaretaker: boolean;
}

/** What a clock that jumps leaves behind. */
export interface ClockDoubt {
  /** Whether it is ahead: data looks older than it is. */
  readonly isAhead: boolean;
  /** For people; undefined when all is well. */
  readonly problem: string | undefined;
}

type Handlers<Call extends keyof ServiceImpl<typeof AdminService>> = Pick<
  ServiceImpl<typeof AdminService>,
  Call
>;

/** A broker's store with all that runs beside it: upkeep, the queue, backups, moves to another store. */
export class StoreNode {
  /** `StartMigration` and its like. */
  readonly migrationService: Handlers<"startMigration" | "getMigration" | "cancelMigration">;
  /** Calls that stream for long. */
  readonly streamingService: Handlers<"backup" | "restore" | "cleanStore">;
  /** `ApplyRetention`. */
  readonly retentionService: Handlers<"applyRetention">;
  /** Reports that are acknowledged before they are stored. */
  readonly queue: QueueDrain;
  readonly deletes: StoreDeletes;
  readonly #deps: StoreNodeDeps;
  readonly #grace: GraceNode;
  readonly #upkeep: Upkeep;
  readonly #backups: ScheduledBackups;
  /** What begins as soon as the store is one in Redis. */
  readonly #awaitingRedis: (() => void)[] = [];

  constructor(deps: StoreNodeDeps) {
    this.#deps = deps;
    const { created, migrations, share, clock, clockProblem, clockCheck, draining, logger } = deps;
    const { contentChanged: changed } = deps;
    this.#grace = this.#graceNode();
    this.retentionService = this.#grace.service;
    const mayDelete = (): boolean =>
      clockProblem() === undefined && deps.isConfigSettled() && this.#grace.isKnown;
    created.redis?.use({
      owns: (partition) => share?.owns(partition) ?? true,
      isCleaner: () => mayDelete() && !clockCheck.isAhead && (share?.isCaretaker ?? true),
      changed,
    });
    this.queue = new QueueDrain({
      queue: () => this.redis?.store.current?.queue,
      write: deps.take,
      isRefusing: deps.isRefusing,
      logger,
    });
    this.deletes = new StoreDeletes({
      store: this.store,
      queue: this.queue,
      isMoving: () => migrations?.isMoving === true,
      contentChanged: changed,
      draining,
    });
    migrations?.use({
      changed,
      switched: () => this.#noteSwitch(),
      moving: (isMoving) => this.queue.setClosed(isMoving),
      isReady: () => this.queue.isEmpty(),
      writeTo: deps.writeTo,
      knownNow: () => clock.now(),
    });
    this.#upkeep = new Upkeep({
      store: migrations?.kept ?? created.redis?.kept ?? created.store,
      retentionMs: () => this.retentionMs,
      now: () => clock.now(),
      mayDelete,
      logger,
    });
    this.#backups = this.#scheduledBackups();
    this.migrationService = createMigrationService(migrations);
    this.streamingService = {
      ...createBackupService({
        identity: deps.identity,
        store: this.store,
        target: deps.restoreTarget ?? this.store,
        documents: deps.backupDocuments,
        storeId: () => this.#inUse.storeId(),
        retention: () => this.retention,
        clock,
        logger,
        draining,
      }),
      ...createCleanService({
        redis: () => this.redis,
        clockProblem: () => (clockCheck.isAhead ? clockCheck.problem : undefined),
        draining,
      }),
    };
  }

  /** Stays the same when the data moves to another one. */
  get store(): MetricStore {
    return this.#deps.migrations?.store ?? this.#deps.created.store;
  }

  /** Undefined while the store is not in Redis. */
  get redis(): RedisPart | undefined {
    return this.#inUse.redis;
  }

  /** How long data is kept. */
  get retention(): Retention {
    return this.#inUse.retention;
  }

  /** How long data is kept that no rule names, in milliseconds. */
  get retentionMs(): number {
    return this.retention.defaultMs;
  }

  /** How old the data may be that is copied between brokers. Nothing is left out while the retention in force is not known. */
  get copyRetentionMs(): number {
    return this.#grace.isKnown ? this.retentionMs : longestRetentionMs;
  }

  /** The shorter retentions that wait for the end of their grace period. */
  get pendingRetentions(): readonly PendingMessage[] {
    return this.#grace.pending;
  }

  /** Where the store is, for people. */
  get location(): string {
    return this.#inUse.location;
  }

  /** Servers that must have a report before it is acknowledged. */
  get copies(): number {
    return this.redis?.copies ?? 1;
  }

  /** What an operator should see to, for people. */
  get warnings(): readonly string[] {
    return this.#deps.migrations?.warnings ?? [];
  }

  /** How the servers are that the store is on; none where it is on this machine. */
  servers(): ReturnType<typeof redisServers> {
    return redisServers(this.redis?.store.current);
  }

  /** What {@link pendingRetentions} would be with another configuration. Changes nothing. */
  previewRetention(config: BrokerConfig): Promise<readonly PendingMessage[]> {
    return this.#grace.preview(config);
  }

  /** Adds what other brokers ask to the peer port. */
  routes(router: ConnectRouter, gate: PeerGate): void {
    this.#grace.routes(router, gate);
  }

  addMetrics(registry: Registry): void {
    this.#grace.addMetrics(registry);
    addQueueMetrics(registry, this.queue);
    this.#backups.addMetrics(registry);
    this.#onceInRedis(() => addRedisMetrics(registry, () => this.redis));
  }

  /** Opens the store, and puts the retention in force that it was last used with, if that is longer. */
  async open(): Promise<void> {
    await this.store.open();
    // After a failure nothing is deleted, and the grace node tries again and logs it. A Redis has read its records when it opened.
    if (this.redis === undefined) await this.#inUse.grace?.read().catch(() => {});
    this.#deps.retentionChanged?.();
  }

  /** Begins all that runs beside the store, which is open. */
  start(): void {
    this.#grace.start();
    this.#upkeep.start();
    this.#onceInRedis(() => this.queue.start());
    this.#backups.start();
    this.#deps.migrations?.resume();
  }

  /**
   * Checks what a changed configuration says of the store.
   *
   * @returns what puts it in force
   * @throws {ConfigError | StoreError} when a store that it names cannot be made
   */
  prepare(config: BrokerConfig): () => void {
    const { redis, retention, grace } = this.#inUse;
    const { store } = this.#deps.migrations?.configure(config) ?? config;
    return () => {
      retention.set(redis === undefined ? { ...store, retentionRules: [] } : store);
      grace?.configure(store);
      this.#grace.wake();
      redis?.setCleanInterval(store.redis.cleanIntervalMs);
      this.#backups.configure(config.store.backup);
      this.store.configure(limitsOf(config));
    };
  }

  /** Ends all that {@link start} has begun. The store stays open. */
  async stop(): Promise<void> {
    this.#upkeep.stop();
    await this.#grace.stop();
    await this.#backups.stop();
    await this.queue.stop();
    await this.#deps.migrations?.stop();
  }

  /** Closes the store. */
  async close(): Promise<void> {
    await this.store.close();
    await this.#upkeep.idle();
  }

  /** The store in use: a migration may have put another one in its place. */
  get #inUse(): CreatedStore {
    return this.#deps.migrations?.created ?? this.#deps.created;
  }

  #graceNode(): GraceNode {
    const { config, cluster, clock, clockProblem, clockCheck, isConfigSettled, retentionChanged, logger } =
      this.#deps;
    return new GraceNode({
      brokerId: config.nodeId,
      grace: () => this.#inUse.grace,
      cluster,
      now: () => clock.now(),
      clockProblem,
      isConfigSettled,
      changed: () => retentionChanged?.(),
      deleteNow: (isRequested) => {
        if (this.redis === undefined) this.#upkeep.trimNow();
        else this.redis.cleanNow(isRequested && !clockCheck.isAhead);
      },
      logger,
    });
  }

  #scheduledBackups(): ScheduledBackups {
    const { config, identity, clock, clockCheck, isConfigSettled, logger } = this.#deps;
    const { directory = join(config.dataDir, "backups"), ...schedule } = config.store.backup;
    return new ScheduledBackups({
      store: this.store,
      storeId: () => this.#inUse.storeId(),
      documents: this.#deps.backupDocuments,
      schedule,
      clock,
      logger,
      directory: new BackupDirectory(directory, config.nodeId),
      mayDelete: () => clockCheck.problem === undefined && isConfigSettled(),
      brokerId: identity.brokerId,
      monVersion: identity.version,
    });
  }

  /** Calls back when the store is one in Redis: at once, or after it has been moved there. */
  #onceInRedis(begin: () => void): void {
    if (this.redis === undefined) this.#awaitingRedis.push(begin);
    else begin();
  }

  #noteSwitch(): void {
    this.#grace.start();
    this.#deps.switched();
    if (this.redis !== undefined) for (const begin of this.#awaitingRedis.splice(0)) begin();
  }
}
