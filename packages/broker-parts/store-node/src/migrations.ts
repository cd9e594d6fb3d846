import { setTimeout as delay } from "node:timers/promises";
import { Backoff, type Clock } from "@mon/base/internal";
import type { BrokerConfig } from "@mon/config";
import {
  Migration,
  MigrationError,
  type MigrationOrder,
  type MigrationProgress,
  type MigrationRecord,
  restingProgress,
  SwitchableStore,
} from "@mon/migration";
import type { Logger } from "@mon/runtime";
import { type Partition, StoreError } from "@mon/store";
import type { Appender } from "@mon/store/internal";
import type { CreatedStore } from "./create-store.ts";
import { MigrationFile, type NotedMigration } from "./migration-file.ts";
import { configPhraseOf, configTextOf, configWithStore } from "./migration-target.ts";
import { ReconnectingStore } from "./reconnecting-store.ts";

/** What migrations work with. */
export interface MigrationsDeps {
  readonly config: BrokerConfig;
  /** Makes the store of a configuration; it is not open yet. */
  readonly create: (config: BrokerConfig) => CreatedStore;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The hooks by which the rest of the broker follows a migration. */
export interface MigrationsUse {
  /** Called when the store's content may have changed, so that data which was written earlier may be missing (R9). */
  readonly changed: () => void;
  /** Called after the switch to the target. */
  readonly switched: () => void;
  /** Called when a migration starts or stops. */
  readonly moving: (isMoving: boolean) => void;
  /** Whether no data is still waiting to be written to the source, for example in its queue. */
  readonly isReady: () => Promise<boolean>;
  /** Records a partition that the source cannot read in full. */
  readonly onDamage?: ((partition: Partition, reason: string) => Promise<void>) | undefined;
  /** Redirects reports to another store. Resolves when no write to the previous one is in flight. */
  readonly writeTo: (store: Appender) => Promise<void>;
  /** The time from which the age of data is measured, if it differs from the clock's. */
  readonly knownNow?: (() => number) | undefined;
}

/** The parameters of a new migration. */
export interface MigrationStart {
  readonly to: string;
  readonly order: MigrationOrder;
  readonly bytesPerSecondMax: number | undefined;
}

/** The state of a running or ended migration. */
export interface MigrationState {
  readonly progress: MigrationProgress;
  readonly end: "cancelled" | "failed" | undefined;
  /** A human-readable reason why the migration has stopped or is waiting. */
  readonly problem: string | undefined;
  /** The YAML to put into the configuration after the switch. It is empty before the switch. */
  readonly config: string;
}

/** A migration whose target is open. */
interface ReadyMigration {
  readonly noted: NotedMigration;
  readonly target: CreatedStore;
}

/** The first and the longest delay between attempts to open the target of an interrupted migration. */
const retryDelayMsMin = 250;
const retryDelayMsMax = 15_000;

/** The reason for halting a migration at shutdown. It resumes when the broker starts again. */
const stopping = new Error("the broker is stopping");

/**
 * Manages the store of a standalone broker, and its migrations to other stores. Progress is saved in a file in the data
 * directory, so the broker resumes a migration after a restart. After the switch it keeps using the new store, even if its
 * configuration names the old one.
 */
export class Migrations {
  /** A proxy that stays the same across migrations. Reports have to go through it only while a migration runs. */
  readonly store: SwitchableStore;
  readonly #deps: MigrationsDeps;
  #config: BrokerConfig;
  readonly #file: MigrationFile;
  #created: CreatedStore;
  /** The location of the store that the configuration names. */
  #configured: string;
  /** The store in use, if a migration has made it differ from the configured one. */
  #moved: { readonly spec: string; readonly to: string } | undefined;
  /** An interrupted migration that has not resumed yet, or was cancelled before it could. */
  #interrupted: NotedMigration | undefined;
  /** The migration that has led to the store in use, when it ended before this start. */
  #ended: MigrationRecord | undefined;
  /** Aborted to stop the attempts to resume an interrupted migration. */
  readonly #resumeAborted = new AbortController();
  #use: MigrationsUse | undefined;
  #migration: Migration | undefined;
  #spec = "";
  #end: MigrationState["end"];
  #problem: string | undefined;
  #isStarting = false;
  #isFollowing = false;
  #running: Promise<void> = Promise.resolve();

  private constructor(deps: MigrationsDeps, file: MigrationFile, created: CreatedStore, configured: string) {
    this.#deps = deps;
    this.#config = deps.config;
    this.#file = file;
    this.#created = created;
    this.#configured = configured;
    this.store = new SwitchableStore(created.store, deps.clock);
  }

  /**
   * Determines which store the broker uses, from its configuration and the migration file.
   *
   * @throws {StoreError} STORE_UNUSABLE if the configuration names neither the source nor the target of the saved migration
   */
  static of(deps: MigrationsDeps): Migrations {
    const { config, create, logger } = deps;
    const file = new MigrationFile(config.dataDir);
    const configured = create(config);
    const { location } = configured;
    const noted = file.read();
    if (noted === undefined) return new Migrations(deps, file, configured, location);
    const { spec, source, record } = noted;
    const { from, to, phase } = record;
    if (phase === "switched" && location === to) {
      file.clear();
      logger.info({ store: to }, "the configuration names the store that the data was moved to");
      return new Migrations(deps, file, configured, location);
    }
    const isBack = source !== undefined && location === to;
    if (location !== from && !isBack) throw unexpected(record, location, file.path);
    const inUse = phase === "switched" ? spec : location === from ? undefined : source;
    const created = inUse === undefined ? configured : create(configWithStore(config, inUse));
    const migrations = new Migrations(deps, file, created, location);
    if (phase === "switched") {
      migrations.#moved = { spec, to };
      migrations.#ended = record;
      migrations.#spec = spec;
      for (const warning of migrations.warnings) logger.warn({ from, to }, warning);
    } else {
      // The saved source is dropped if the configuration now names it.
      migrations.#interrupted = isBack ? noted : { ...noted, source: undefined };
      if (isBack) migrations.#moved = { spec: source, to: from };
    }
    return migrations;
  }

  /** @throws {StoreError} STORE_UNUSABLE when the store in use is not the configured one, or is being moved */
  assertSettled(): void {
    if (this.#moved === undefined && this.#interrupted === undefined) return;
    throw new StoreError(
      "STORE_UNUSABLE",
      `a broker in a cluster cannot use a store that was moved or is being moved, see ${this.#file.path}: ` +
        "start the broker alone until that is done, and put into its configuration what monctl migrate status says",
    );
  }

  /** The store in use. */
  get created(): CreatedStore {
    return this.#created;
  }

  /** Human-readable warnings that need an operator's attention. */
  get warnings(): readonly string[] {
    if (this.#moved === undefined || this.#moved.to === this.#configured) return [];
    const { spec, to } = this.#moved;
    return [
      `the configuration names ${this.#configured}, but the data was moved to ${to}, which is in use: set ${configPhraseOf(spec)}`,
    ];
  }

  /** The current or most recent migration, or undefined if there was none. */
  get state(): MigrationState | undefined {
    const resting = this.#interrupted?.record ?? this.#ended;
    const progress = this.#migration?.progress ?? (resting && restingProgress(resting));
    if (progress === undefined) return undefined;
    const config = progress.record.phase === "switched" ? configTextOf(this.#spec) : "";
    const problem = this.#problem ?? (this.#end === undefined ? progress.waitsFor : undefined);
    return { progress, end: this.#end, problem, config };
  }

  /**
   * Puts a configuration in force for the next migrations.
   *
   * @returns the effective configuration for the store in use, which `changed` may not name yet
   * @throws {ConfigError | StoreError} if the configured store, or the one in use, cannot be created from it
   */
  configure(changed: BrokerConfig): BrokerConfig {
    const { inForce, apply } = this.validate(changed);
    apply();
    return inForce;
  }

  /** Like {@link configure}, but nothing changes until `apply` is called. */
  validate(changed: BrokerConfig): { readonly inForce: BrokerConfig; readonly apply: () => void } {
    const config = { ...changed, dataDir: this.#config.dataDir };
    const { location } = this.#deps.create(config);
    const moved = this.#moved;
    const isNamed = moved === undefined || location === moved.to;
    const inForce = isNamed ? config : configWithStore(config, moved.spec);
    const apply = (): void => {
      this.#config = config;
      this.#configured = location;
    };
    return { inForce, apply };
  }

  /** Registers the broker's hooks. */
  use(use: MigrationsUse): void {
    this.#use = use;
  }

  /** Resumes an interrupted migration, if there is one, as soon as its target is usable. Call it once the store is open. */
  resume(): void {
    const noted = this.#interrupted;
    if (noted === undefined) return;
    this.#deps.logger.info({ from: noted.record.from, to: noted.record.to }, "resuming a migration");
    this.#running = this.#resume(noted);
  }

  /**
   * Starts a migration, or resumes an interrupted one to the same target.
   *
   * @throws {MigrationError} MIGRATION_UNDER_WAY
   * @throws {ConfigError} when `to` names no store
   * @throws {StoreError} STORE_UNUSABLE if the target is the store in use or cannot be opened; STORE_UNAVAILABLE if it is down
   */
  async start({ to: spec, order, bytesPerSecondMax }: MigrationStart): Promise<void> {
    const { clock, create } = this.#deps;
    if (this.isMoving) throw new MigrationError("MIGRATION_UNDER_WAY", "a migration is under way already");
    const from = this.#created.location;
    const to = create(configWithStore(this.#config, spec)).location;
    if (to === from) throw new StoreError("STORE_UNUSABLE", `${to} is the store in use: name another one`);
    const [warning] = this.warnings;
    if (warning !== undefined && to !== this.#configured)
      throw new StoreError(
        "STORE_UNUSABLE",
        `the configuration has to name the store in use first: ${warning}`,
      );
    const before = this.#file.read()?.record;
    const resumes = before?.to === to && before.from === from && before.phase !== "switched";
    const fresh: MigrationRecord = {
      phase: "copying",
      from,
      to,
      order,
      bytesPerSecondMax,
      startedAtMs: clock.now(),
      copiedWindowMs: undefined,
      fragments: 0,
      bytes: 0,
      repaired: 0,
      switchedAtMs: undefined,
    };
    const record = resumes ? { ...before, bytesPerSecondMax } : fresh;
    const ready = await this.#prepare({ spec, source: this.#moved?.spec, record });
    this.#running = this.#follow(ready);
  }

  /**
   * Cancels the migration, whether it is running, waiting to resume, or has failed.
   *
   * @returns false when there is none, or it was too late
   */
  async cancel(): Promise<boolean> {
    this.#resumeAborted.abort();
    const isCancelled = (await this.#migration?.cancel()) ?? this.#interrupted !== undefined;
    await this.#running;
    if (!isCancelled) return false;
    if (this.#migration === undefined) this.#file.giveUp();
    this.#end = "cancelled";
    this.#problem = undefined;
    this.#deps.logger.info("cancelled the migration");
    return true;
  }

  /** Pauses a running migration. It resumes when the broker starts again. */
  async stop(): Promise<void> {
    this.#resumeAborted.abort();
    await this.#migration?.halt(stopping);
    await this.#running;
  }

  get isMoving(): boolean {
    const isWaiting = this.#interrupted !== undefined && !this.#resumeAborted.signal.aborted;
    return isWaiting || this.#isStarting || this.#isFollowing;
  }

  /** Retries until the target can be opened, and then runs the migration. It never rejects: failures are shown in `state`. */
  async #resume(noted: NotedMigration): Promise<void> {
    const { signal } = this.#resumeAborted;
    const backoff = new Backoff({ msMin: retryDelayMsMin, msMax: retryDelayMsMax });
    while (!signal.aborted) {
      try {
        const ready = await this.#prepare(noted);
        if (!signal.aborted) return await this.#follow(ready);
        await ready.target.store.close();
      } catch (error) {
        const reason = error instanceof Error ? error.message : String(error);
        const problem = `${reason}; trying again, every ${retryDelayMsMax / 1_000} s at least`;
        if (problem !== this.#problem)
          this.#deps.logger.warn({ err: error }, "migration is waiting: the target store cannot be used");
        this.#problem = problem;
        await delay(backoff.next(), undefined, { signal }).catch(() => {});
      }
    }
  }

  /** Opens the target of a migration. @throws if the target cannot be used now */
  async #prepare(noted: NotedMigration): Promise<ReadyMigration> {
    this.#isStarting = true;
    try {
      const target = this.#deps.create(configWithStore(this.#config, noted.spec));
      target.redis?.use({ isCleaner: () => true, changed: () => this.#use?.changed() });
      await openNow(target, this.#created.storeId());
      // Data in its grace period is moved too, so that restoring the previous retention still loses nothing.
      if (this.#created.grace !== undefined) target.grace?.inherit(this.#created.grace);
      return { noted, target };
    } finally {
      this.#isStarting = false;
    }
  }

  /** Runs a migration to its end. It never rejects: the outcome is kept for `state`. */
  async #follow({ noted, target }: ReadyMigration): Promise<void> {
    const { clock, logger } = this.#deps;
    const { spec, source, record } = noted;
    const { retention } = this.#created;
    // The migration measures age by `clock`, so the retention is extended by however far that is ahead of `knownNow`.
    const lateMs = (): number => clock.now() - (this.#use?.knownNow?.() ?? clock.now());
    this.#isFollowing = true;
    this.#interrupted = undefined;
    this.#spec = spec;
    this.#end = undefined;
    this.#problem = undefined;
    this.#use?.moving(true);
    const migration = new Migration(
      {
        store: this.store,
        target: target.store,
        journal: this.#file.journal({ spec, source }),
        clock,
        retentionMs: (hostId) => Math.min(retention.of(hostId), target.retention.of(hostId)) + lateMs(),
        onDamage: async (partition, reason) => this.#use?.onDamage?.(partition, reason),
        isReady: async () => (await this.#use?.isReady()) ?? true,
      },
      record,
    );
    this.#migration = migration;
    logger.info({ from: record.from, to: record.to, phase: record.phase }, "moving the store");
    try {
      // Writes that bypass the proxy must reach the source before the copy starts.
      await this.#use?.writeTo(this.store);
      await migration.run();
      this.#created = target;
      const { to } = migration.record;
      const isConfigured = to === this.#configured;
      if (isConfigured) this.#file.clear();
      this.#moved = isConfigured ? undefined : { spec, to };
      this.#use?.switched();
      logger.info({ store: to }, "moved the store");
      for (const warning of this.warnings) logger.warn(migration.record, warning);
    } catch (error) {
      await target.store.close();
      if (error === stopping) return;
      const isCancelled = error instanceof MigrationError && error.code === "MIGRATION_CANCELLED";
      this.#end = isCancelled ? "cancelled" : "failed";
      if (!isCancelled) {
        this.#problem = error instanceof Error ? error.message : String(error);
        logger.error({ err: error }, "the migration has stopped: start it again to resume");
      }
    } finally {
      this.#isFollowing = false;
      this.#use?.moving(false);
      void this.#use?.writeTo(this.store.current);
    }
  }
}

function unexpected({ phase, from, to }: MigrationRecord, got: string, path: string): StoreError {
  const reason =
    phase === "switched"
      ? `the configuration names ${got}, but the data was moved from ${from} to ${to}: put ${to} into the configuration, or delete ${path} to leave the data there`
      : `the configuration names ${got}, but the data of ${from} is being moved to ${to}: put ${from} back into the configuration until that is done, or delete ${path} to cancel the move`;
  return new StoreError("STORE_UNUSABLE", reason);
}

/** Opens a target, and checks that it responds and is not the store in use. @throws {StoreError} after closing it */
async function openNow({ store, storeId, location, grace }: CreatedStore, idInUse: string): Promise<void> {
  try {
    await store.open();
    if (store instanceof ReconnectingStore) await store.waitForFirstAttempt();
    const { unavailable } = await store.stats();
    if (unavailable !== undefined) throw new StoreError("STORE_UNAVAILABLE", unavailable);
    if (idInUse !== "" && storeId() === idInUse)
      throw new StoreError(
        "STORE_UNUSABLE",
        `${location} has the store in use, or a copy of it: name another one`,
      );
    await grace?.read();
  } catch (error) {
    await store.close();
    throw error;
  }
}
