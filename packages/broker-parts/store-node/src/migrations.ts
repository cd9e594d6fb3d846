import { setTimeout as delay } from "node:timers/promises";
import { Backoff, type Clock } from "@mon/base";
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
import { type MetricStore, StoreError } from "@mon/store";
import type { CreatedStore } from "./create-store.ts";
import { MigrationFile, type NotedMigration } from "./migration-file.ts";
import { configPhraseOf, configTextOf, configWithStore } from "./migration-target.ts";
import type { KeptStore } from "./upkeep.ts";

/** What migrations work with. */
export interface MigrationsDeps {
  readonly config: BrokerConfig;
  /** Makes the store of a configuration; it is not open yet. */
  readonly create: (config: BrokerConfig) => CreatedStore;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** What the rest of a broker does when its store changes. */
export interface MigrationsUse {
  /** What the store holds may be something else: what was seen before may not be there (R9). */
  readonly changed: () => void;
  /** The store is another one. */
  readonly switched: () => void;
  /** Whether a migration is under way. */
  readonly moving: (isMoving: boolean) => void;
  /** Whether nothing is left beside the first store that belongs into it. */
  readonly isReady: () => Promise<boolean>;
  /** Has reports written to another store. Resolves when none is being written to the one before. */
  readonly writeTo: (store: Pick<MetricStore, "write">) => Promise<void>;
  /** The time that ages are counted from, where that is not the clock's. */
  readonly knownNow?: (() => number) | undefined;
}

/** How a migration is begun. */
export interface MigrationStart {
  readonly to: string;
  readonly order: MigrationOrder;
  readonly bytesPerSecondMax: number | undefined;
}

/** How a migration is, or how it ended. */
export interface MigrationState {
  readonly progress: MigrationProgress;
  readonly end: "cancelled" | "failed" | undefined;
  /** Why it has stopped; for people. */
  readonly problem: string | undefined;
  /** What the configuration has to say from the switch on. */
  readonly config: string;
}

/** A migration whose target is open. */
interface ReadyMigration {
  readonly noted: NotedMigration;
  readonly target: CreatedStore;
}

/** Waits between attempts to open the target of a migration that was cut: they double. */
const retryDelayMsMin = 250;
const retryDelayMsMax = 15_000;

/** Why a migration leaves off that goes on when the broker starts again. */
const stopping = new Error("the broker is stopping");

/**
 * The store of a broker that is alone, and its moves to other ones. A file in the data directory says how far a move is: the
 * broker goes on with it when it starts again, and after the switch stays with the new store, whatever its configuration says.
 */
export class Migrations {
  /** Stays the same when the data moves. Only during a migration do reports have to go through it. */
  readonly store: SwitchableStore;
  readonly #deps: MigrationsDeps;
  #config: BrokerConfig;
  readonly #file: MigrationFile;
  #created: CreatedStore;
  /** Where the store is that the configuration names. */
  #configured: string;
  /** The store in use, where the configuration named another one at the start. */
  #moved: { readonly spec: string; readonly to: string } | undefined;
  /** A migration that was cut and does not go on yet, or was given up before it did. */
  #cut: NotedMigration | undefined;
  /** The migration that has led to the store in use, when it ended before this start. */
  #ended: MigrationRecord | undefined;
  /** Aborted when what was cut is not to go on any more. */
  readonly #leftOff = new AbortController();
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
   * Finds out which store a broker is with.
   *
   * @throws {StoreError} STORE_UNUSABLE when its configuration names another one than that and the one it was moved from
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
      // Its source needs no name any more when the configuration has come to name that.
      migrations.#cut = isBack ? noted : { ...noted, source: undefined };
      if (isBack) migrations.#moved = { spec: source, to: from };
    }
    return migrations;
  }

  /** @throws {StoreError} STORE_UNUSABLE when the store in use is not the configured one, or is being moved */
  assertSettled(): void {
    if (this.#moved === undefined && this.#cut === undefined) return;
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

  /** The same as upkeep sees it, also after a switch. */
  get kept(): KeptStore {
    const nothing = { beforeMs: 0, hostsRemoved: 0, seriesRemoved: 0 };
    return {
      pack: (closedBeforeMs) => this.store.pack(closedBeforeMs),
      verify: (options) => this.store.verify(options),
      // A store in Redis lets what is past retention expire.
      trim: async (beforeMs) =>
        this.#created.redis === undefined ? await this.store.trim(beforeMs) : nothing,
    };
  }

  /** What an operator should see to; for people. */
  get warnings(): readonly string[] {
    if (this.#moved === undefined || this.#moved.to === this.#configured) return [];
    const { spec, to } = this.#moved;
    return [
      `the configuration names ${this.#configured}, but the data was moved to ${to}, which is in use: set ${configPhraseOf(spec)}`,
    ];
  }

  /** The migration of now, or the last one; undefined when there was none. */
  get state(): MigrationState | undefined {
    const resting = this.#cut?.record ?? this.#ended;
    const progress = this.#migration?.progress ?? (resting && restingProgress(resting));
    if (progress === undefined) return undefined;
    const config = progress.record.phase === "switched" ? configTextOf(this.#spec) : "";
    const problem = this.#problem ?? (this.#end === undefined ? progress.waitsFor : undefined);
    return { progress, end: this.#end, problem, config };
  }

  /**
   * Puts a configuration in force for the next migrations.
   *
   * @returns it as it holds for the store in use, which it may not name yet
   * @throws {ConfigError | StoreError} when the store that it names, or the one in use, cannot be made of it
   */
  configure(changed: BrokerConfig): BrokerConfig {
    const config = { ...changed, dataDir: this.#config.dataDir };
    const { location } = this.#deps.create(config);
    const moved = this.#moved;
    const isNamed = moved === undefined || location === moved.to;
    const inForce = isNamed ? config : configWithStore(config, moved.spec);
    this.#config = config;
    this.#configured = location;
    return inForce;
  }

  /** Tells it who uses the store. */
  use(use: MigrationsUse): void {
    this.#use = use;
  }

  /** Goes on with a migration that was cut, if there is one, as soon as its target can be used; call it when the store is open. */
  resume(): void {
    const noted = this.#cut;
    if (noted === undefined) return;
    this.#deps.logger.info({ from: noted.record.from, to: noted.record.to }, "going on with a migration");
    this.#running = this.#resume(noted);
  }

  /**
   * Begins a migration, or goes on with one to the same store that was cut.
   *
   * @throws {MigrationError} MIGRATION_UNDER_WAY
   * @throws {ConfigError} when `to` names no store
   * @throws {StoreError} STORE_UNUSABLE when it is the store in use, or cannot be opened; STORE_UNAVAILABLE when not for now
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
    const goesOn = before?.to === to && before.from === from && before.phase !== "switched";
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
    const record = goesOn ? { ...before, bytesPerSecondMax } : fresh;
    const ready = await this.#prepare({ spec, source: this.#moved?.spec, record });
    this.#running = this.#follow(ready);
  }

  /**
   * Gives up the migration that is under way, waits to go on, or has failed.
   *
   * @returns false when there is none, or it was too late
   */
  async cancel(): Promise<boolean> {
    this.#leftOff.abort();
    const isCancelled = (await this.#migration?.cancel()) ?? this.#cut !== undefined;
    await this.#running;
    if (!isCancelled) return false;
    if (this.#migration === undefined) this.#file.giveUp();
    this.#end = "cancelled";
    this.#problem = undefined;
    this.#deps.logger.info("cancelled the migration");
    return true;
  }

  /** Leaves off; a migration that is under way goes on when the broker starts again. */
  async stop(): Promise<void> {
    this.#leftOff.abort();
    await this.#migration?.halt(stopping);
    await this.#running;
  }

  get isMoving(): boolean {
    const isWaiting = this.#cut !== undefined && !this.#leftOff.signal.aborted;
    return isWaiting || this.#isStarting || this.#isFollowing;
  }

  /** Never rejects: what keeps the target from being used is shown, and may go by. */
  async #resume(noted: NotedMigration): Promise<void> {
    const { signal } = this.#leftOff;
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

  /** Opens the target of a migration. @throws what says that it cannot be used now */
  async #prepare(noted: NotedMigration): Promise<ReadyMigration> {
    this.#isStarting = true;
    try {
      const target = this.#deps.create(configWithStore(this.#config, noted.spec));
      target.redis?.use({ owns: () => true, isCleaner: () => true, changed: () => this.#use?.changed() });
      await openNow(target, this.#created.storeId());
      // Data in its grace period is moved too, so that restoring the previous retention still loses nothing.
      if (this.#created.grace !== undefined) target.grace?.inherit(this.#created.grace);
      return { noted, target };
    } finally {
      this.#isStarting = false;
    }
  }

  /** Never rejects: how it ended is kept. */
  async #follow({ noted, target }: ReadyMigration): Promise<void> {
    const { clock, logger } = this.#deps;
    const { spec, source, record } = noted;
    const { retention } = this.#created;
    // The migration counts from the clock's time.
    const lateMs = (): number => clock.now() - (this.#use?.knownNow?.() ?? clock.now());
    this.#isFollowing = true;
    this.#cut = undefined;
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
        isReady: async () => (await this.#use?.isReady()) ?? true,
      },
      record,
    );
    this.#migration = migration;
    logger.info({ from: record.from, to: record.to, phase: record.phase }, "moving the store");
    try {
      // What is still on its way to the first store alone has to be there before it is copied.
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
        logger.error({ err: error }, "the migration has stopped: begin it again to go on");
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

/** Opens a store that has to answer now, and to be another than the one in use. @throws {StoreError} and leaves it closed */
async function openNow({ store, storeId, location, grace }: CreatedStore, idInUse: string): Promise<void> {
  try {
    await store.open();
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
