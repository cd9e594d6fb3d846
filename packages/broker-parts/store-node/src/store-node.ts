import { join } from "node:path";
import type { ConnectRouter, ServiceImpl } from "@connectrpc/connect";
import { openBackupStorage } from "@mon/backup-storage";
import type { Clock } from "@mon/base/internal";
import type { BrokerConfig } from "@mon/config";
import type { AdminService } from "@mon/proto";
import type { BrokerIdentity, MemberGate } from "@mon/rpc";
import { type Logger, Recurring } from "@mon/runtime";
import { blockMs, type Fragment, type StoreStats, type WriteFate } from "@mon/store";
import type { RestoreTarget } from "@mon/store/backup";
import type { Appender, CompleteStore } from "@mon/store/internal";
import type { Registry } from "prom-client";
import { type BackupDocument, type BackupState, saveState } from "./backups/backup-documents.ts";
import { type BackupCluster, BackupNode } from "./backups/backup-node.ts";
import { removalFile } from "./backups/removal-file.ts";
import { RemovalLog } from "./backups/removal-log.ts";
import type { BackupFailure } from "./backups/scheduled-backups.ts";
import type { CreatedStore } from "./create-store.ts";
import { GraceNode, type PendingMessage } from "./grace/grace-node.ts";
import type { GraceCluster } from "./grace/grace-peers.ts";
import { LossNode } from "./losses/loss-node.ts";
import type { Migrations } from "./migrations.ts";
import { QueueDrain } from "./queue/queue-drain.ts";
import { addQueueMetrics } from "./queue/queue-metrics.ts";
import { addRedisMetrics } from "./redis-metrics.ts";
import type { RedisPart } from "./redis-part.ts";
import { redisServers } from "./redis-status.ts";
import { longestRetentionMs, type Retention } from "./retention.ts";
import { limitsOf } from "./series-limits.ts";
import { createBackupService } from "./services/backup-service.ts";
import { createCleanService } from "./services/clean-service.ts";
import { createLossService } from "./services/loss-service.ts";
import { createMigrationService } from "./services/migration-service.ts";
import { createStateService } from "./services/state-service.ts";
import { createVerifyService } from "./services/verify-service.ts";
import { StoreDeletes } from "./store-deletes.ts";
import { Upkeep } from "./upkeep.ts";

/** What a store needs of the broker that it runs in. */
export interface StoreNodeDeps {
  readonly config: BrokerConfig;
  readonly identity: BrokerIdentity;
  readonly created: CreatedStore;
  /** Undefined for a broker in a cluster, whose store cannot be moved. */
  readonly migrations: Migrations | undefined;
  /** The loss records, which this node opens, starts and stops. By default they are not replicated. */
  readonly losses?: LossNode | undefined;
  /** The target of restores, if it is not the store itself. */
  readonly restoreTarget: RestoreTarget | undefined;
  /** What backups include in addition to the store. */
  readonly backupDocuments?: readonly BackupDocument[] | undefined;
  readonly backupState?: BackupState | undefined;
  /** Lets scheduled backups follow the ring and the other members. */
  readonly backupCluster?: BackupCluster | undefined;
  /** Redirects reports to another store. Resolves when no write to the previous one is in flight. */
  readonly writeTo: (store: Appender) => Promise<void>;
  /** Stores reports that were queued. */
  readonly take: (fragments: readonly Fragment[]) => Promise<readonly WriteFate[]>;
  /** Whether the broker takes no reports now. */
  readonly isRefusing: () => boolean;
  /** This broker's part of the maintenance of a shared store. It is undefined for a standalone broker. */
  readonly share: StoreShare | undefined;
  /** The clock that ages are counted from. */
  readonly clock: Clock;
  /** Returns a message if the clock differs too much from those of the other brokers or the store. */
  readonly clockProblem: () => string | undefined;
  /** Reports jumps of the local clock. */
  readonly clockCheck: ClockDoubt;
  /** Whether the configuration is the newest version, and needs no confirmation. Until then, retention must not delete anything. */
  readonly isConfigSettled: () => boolean;
  /** Called when what was written before may be gone. */
  readonly contentChanged: () => void;
  /** Called after a migration has switched to another store, whose retention may differ. */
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
  /** Whether this broker is responsible for cleaning the store. */
  readonly isCaretaker: boolean;
}

/** The state of the local clock after a jump. */
export interface ClockDoubt {
  /** Whether the clock is ahead, which makes data look older than it is. */
  readonly isAhead: boolean;
  /** A human-readable description of the problem, or undefined if there is none. */
  readonly problem: string | undefined;
}

type Handlers<Call extends keyof ServiceImpl<typeof AdminService>> = Pick<
  ServiceImpl<typeof AdminService>,
  Call
>;

/** How often the expiry is compared with the clock. Brokers disagree on a cutoff for at most this long, plus their clock skew. */
const expiryPeriodMs = 1_000;

/** Runs a broker's store and its background services: upkeep, the queue, backups and migrations. */
export class StoreNode {
  /** The migration calls of `AdminService`. */
  readonly migrationService: Handlers<"startMigration" | "getMigration" | "cancelMigration">;
  /** The long-running streaming calls of `AdminService`. */
  readonly streamingService: Handlers<"backup" | "restore" | "restoreState" | "cleanStore" | "verifyStore">;
  /** The calls of `AdminService` about lost samples. */
  readonly lossService: Handlers<"getLosses" | "acceptLoss">;
  /** `ApplyRetention`. */
  readonly retentionService: Handlers<"applyRetention">;
  /** Reports that are acknowledged before they are stored. */
  readonly queue: QueueDrain;
  readonly deletes: StoreDeletes;
  readonly #deps: StoreNodeDeps;
  readonly #grace: GraceNode;
  readonly #upkeep: Upkeep;
  readonly #losses: LossNode;
  readonly #backups: BackupNode;
  readonly #removals: RemovalLog;
  readonly #expiring: Recurring = new Recurring(async () => {
    this.advanceExpiry();
    // A slow Redis must not delay the expiry.
    void this.#removals.followRetention();
  }, expiryPeriodMs);
  /** Callbacks that run as soon as the store is in Redis. */
  readonly #awaitingRedis: (() => void)[] = [];

  constructor(deps: StoreNodeDeps) {
    this.#deps = deps;
    const { created, migrations, share, clock, clockCheck, draining, logger } = deps;
    const { contentChanged: changed } = deps;
    this.#grace = this.#graceNode();
    this.retentionService = this.#grace.service;
    const losses = deps.losses ?? new LossNode({ ...deps, cluster: undefined });
    this.#losses = losses;
    this.lossService = createLossService(losses);
    const mayDelete = (): boolean => this.#mayDelete;
    created.redis?.use({
      isCleaner: () => mayDelete() && !clockCheck.isAhead && (share?.isCaretaker ?? true),
      changed,
      opened: () => losses.noteOpened(),
    });
    this.queue = new QueueDrain({
      queue: () => this.redis?.store.current?.queue,
      write: deps.take,
      isRefusing: deps.isRefusing,
      logger,
    });
    const file = removalFile(deps.config.dataDir);
    this.#removals = new RemovalLog({
      storage: () => (this.#inUse.ownStore === undefined ? this.redis?.store.current?.removalRecords : file),
      shortestRetentionMs: () => this.retention.shortestMs,
      retention: () => this.retention.summary,
      now: () => clock.now(),
      logger,
    });
    this.deletes = new StoreDeletes({
      removals: this.#removals,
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
      isReady: async () => {
        // The source cannot be asked for its losses after the switch.
        await losses.ledger.refresh();
        losses.ledger.save();
        return await this.queue.isEmpty();
      },
      onDamage: (partition, reason) => losses.recordUnreadable(partition, reason),
      writeTo: deps.writeTo,
      knownNow: () => clock.now(),
    });
    this.#upkeep = new Upkeep({
      store: this.store,
      expiresData: () => this.redis !== undefined,
      retentionMs: () => this.retention.longestMs,
      now: () => clock.now(),
      mayDelete,
      onIntact: () => losses.ledger.confirmIntact(),
      logger,
    });
    this.#backups = this.#backupNode();
    this.migrationService = createMigrationService(migrations);
    this.streamingService = {
      ...createBackupService({
        identity: deps.identity,
        store: losses.backupSource,
        losses,
        target: deps.restoreTarget ?? this.store,
        documents: deps.backupDocuments,
        state: deps.backupState,
        removals: this.#removals,
        storeId: () => this.#inUse.storeId(),
        retention: () => this.retention,
        onRestoring: () => this.#backups.noteRestore(),
        clock,
        logger,
        draining,
      }),
      ...createStateService(
        () => [...(deps.backupState?.documents() ?? []), ...(deps.backupDocuments ?? [])],
        logger,
      ),
      ...createVerifyService({
        upkeep: this.#upkeep,
        isEmbedded: () => this.#inUse.ownStore !== undefined,
        stats: () => this.stats(),
        draining,
      }),
      ...createCleanService({
        redis: () => this.redis,
        clockProblem: () => (clockCheck.isAhead ? clockCheck.problem : undefined),
        draining,
      }),
    };
  }

  /** The store. This object stays the same across migrations. */
  get store(): CompleteStore {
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

  /** The retention of series that match no rule, in milliseconds. */
  get retentionMs(): number {
    return this.retention.defaultMs;
  }

  /** The maximum age of data that is copied between brokers. It is unlimited in effect until the retention in force is known. */
  get copyRetentionMs(): number {
    return this.#grace.isKnown ? this.retention.longestMs : longestRetentionMs;
  }

  /** The shorter retentions that wait for the end of their grace period. */
  get pendingRetentions(): readonly PendingMessage[] {
    return this.#grace.pending;
  }

  /** The human-readable location of the store. */
  get location(): string {
    return this.#inUse.location;
  }

  /** Servers that must have a report before it is acknowledged. */
  get copies(): number {
    return this.redis?.copies ?? 1;
  }

  /** Human-readable warnings that need an operator's attention. */
  get warnings(): readonly string[] {
    return this.#deps.migrations?.warnings ?? [];
  }

  /** Undefined unless the last scheduled backup failed or is incomplete. */
  get backupFailure(): BackupFailure | undefined {
    return this.#backups.scheduled.failure;
  }

  /** The scheduled backups of the whole cluster. */
  get backups(): Pick<BackupNode, "coverage" | "status" | "isRestoring"> {
    return this.#backups;
  }

  /** Returns the statistics of the store, with the recorded losses among its damage. */
  stats(): Promise<StoreStats> {
    return this.#losses.stats();
  }

  /** Returns the status of the store's Redis servers, or none for a local store. */
  servers(): ReturnType<typeof redisServers> {
    return redisServers(this.redis?.store.current);
  }

  /** What {@link pendingRetentions} would be with another configuration. Changes nothing. */
  previewRetention(config: BrokerConfig): Promise<readonly PendingMessage[]> {
    return this.#grace.preview(config);
  }

  /** Sets the retention of `prometheus.yml`, which applies while `store.retentionMs` is not set. */
  suggestRetention(retentionMs: number | undefined): void {
    this.#inUse.grace?.suggest(retentionMs && Math.min(Math.max(retentionMs, blockMs), longestRetentionMs));
    this.#grace.wake();
  }

  /** Registers the services for retention, losses and backups on the peer port. */
  routes(router: ConnectRouter, gate: MemberGate): void {
    this.#grace.routes(router, gate);
    this.#losses.routes(router, gate);
    this.#backups.routes(router, gate);
  }

  addMetrics(registry: Registry): void {
    this.#grace.addMetrics(registry);
    addQueueMetrics(registry, this.queue);
    this.#backups.scheduled.addMetrics(registry);
    this.#onceInRedis(() => addRedisMetrics(registry, () => this.redis));
  }

  /** Opens the store. If it was last used with a longer retention, that retention stays in force for its grace period. */
  async open(): Promise<void> {
    await this.store.open();
    await this.#losses.open();
    // If the read fails, nothing is deleted, and `GraceNode` retries and logs it. A Redis store reads its records when it opens.
    if (this.redis === undefined) await this.#inUse.grace?.read().catch(() => {});
    this.#deps.retentionChanged?.();
  }

  /** Starts the background services. The store must be open. */
  start(): void {
    this.#grace.start();
    this.#upkeep.start();
    this.#expiring.wake();
    // Stores remove whole blocks, so samples outlast the retention by up to one block.
    this.#losses.start(() =>
      this.#mayDelete ? this.#deps.clock.now() - this.retention.longestMs - blockMs : undefined,
    );
    this.#onceInRedis(() => this.queue.start());
    this.#backups.start();
    this.#deps.migrations?.resume();
  }

  /**
   * Validates the store settings of a changed configuration.
   *
   * @returns a function that applies them
   * @throws {ConfigError | StoreError} when a store that it names cannot be made
   */
  prepare(config: BrokerConfig): () => void {
    const { redis, retention, grace } = this.#inUse;
    const ofMigrations = this.#deps.migrations?.validate(config);
    const { store } = ofMigrations?.inForce ?? config;
    return () => {
      ofMigrations?.apply();
      retention.set(store);
      grace?.configure(store);
      this.#grace.wake();
      redis?.setCleanInterval(store.redis.cleanIntervalMs);
      this.#backups.configure(config.store.backup);
      this.store.configure(limitsOf(config));
    };
  }

  /** Brings the expiry up to date with the clock and the configuration. This also happens every second. */
  advanceExpiry(): void {
    const { clock, clockProblem, contentChanged } = this.#deps;
    // The expiry may have been computed before the clock was known to be wrong.
    if (!this.#needsExpiry || clockProblem() !== undefined) this.retention.suspend();
    else if (this.#mayDelete && this.retention.advance(clock.now())) {
      // A report that has expired must not count as a duplicate if it is sent again under a longer retention.
      contentChanged();
      this.#upkeep.noteExpiry();
      this.redis?.cleanNow(false);
    }
  }

  /** Ends all that {@link start} has begun. The store stays open. */
  async stop(): Promise<void> {
    this.#upkeep.stop();
    await this.#expiring.stop();
    await this.#grace.stop();
    await this.#backups.stop();
    await this.queue.stop();
    await this.#deps.migrations?.stop();
    await this.#losses.stop();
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

  /** Whether the clock and the retention are certain enough to treat data as expired. */
  get #mayDelete(): boolean {
    return this.#deps.clockProblem() === undefined && this.#deps.isConfigSettled() && this.#grace.isKnown;
  }

  /** Whether the rules need an expiry. Redis applies those for whole hosts through the expiry of its keys. */
  get #needsExpiry(): boolean {
    return this.redis === undefined ? this.retention.hasRules : this.retention.hasSelectors;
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
      changed: () => {
        this.advanceExpiry();
        retentionChanged?.();
      },
      deleteNow: (isRequested) => {
        this.advanceExpiry();
        if (this.redis === undefined) this.#upkeep.trimNow();
        else this.redis.cleanNow(isRequested && !clockCheck.isAhead);
      },
      logger,
    });
  }

  #backupNode(): BackupNode {
    const { config, identity, clock, clockCheck, isConfigSettled, logger } = this.#deps;
    const { directory = join(config.dataDir, "backups"), s3, ...schedule } = config.store.backup;
    return new BackupNode({
      cluster: this.#deps.backupCluster,
      directory: config.store.backup.directory,
      isStoreShared: this.#deps.backupCluster !== undefined && this.redis !== undefined,
      store: this.#losses.backupSource,
      storeId: () => this.#inUse.storeId(),
      saveState: (signal) =>
        saveState(
          this.#deps.backupDocuments ?? [],
          this.#deps.backupState,
          "scheduled",
          signal,
          this.#removals,
        ),
      retentionMs: () => this.retention.longestMs,
      schedule,
      clock,
      logger,
      openStorage: (signal) => openBackupStorage(directory, { s3, signal }),
      mayDelete: () => clockCheck.problem === undefined && isConfigSettled(),
      brokerId: identity.brokerId,
      monVersion: identity.version,
    });
  }

  /** Runs a callback once the store is in Redis: immediately, or after a migration to Redis. */
  #onceInRedis(begin: () => void): void {
    if (this.redis === undefined) this.#awaitingRedis.push(begin);
    else begin();
  }

  #noteSwitch(): void {
    this.#losses.noteStore();
    this.#grace.start();
    this.#deps.switched();
    if (this.redis !== undefined) for (const begin of this.#awaitingRedis.splice(0)) begin();
  }
}
