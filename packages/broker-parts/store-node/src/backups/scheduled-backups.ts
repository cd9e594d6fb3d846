import { type BackupStorage, membershipOf } from "@mon/backup-storage";
import { backoffMs, type Clock, monotonicNow, type Timer } from "@mon/base/internal";
import type { Logger } from "@mon/runtime";
import { type BackupSource, createBackup } from "@mon/store/backup";
import type { PartitionExporter } from "@mon/store/internal";
import { Counter, Gauge, type Registry } from "prom-client";
import { type AddedBackup, BackupDirectory, type BackupFacts } from "./backup-directory.ts";
import type { SavedState } from "./backup-documents.ts";

/** When backups are made, and how many are kept. */
export interface BackupSchedule {
  /** How often, in milliseconds; 0 for never. */
  readonly everyMs: number;
  readonly keep: number;
  /** Whether a backup shares its unchanged samples with earlier ones. */
  readonly incremental?: boolean;
  /** Whether `everyMs` is 0 only because another broker may make the backups. The earlier ones of this broker still count. */
  readonly isStandby?: boolean;
}

/** What scheduled backups work with. */
export interface ScheduledBackupsDeps {
  readonly store: BackupSource & PartitionExporter;
  /** Returns what a backup includes in addition to the store. */
  readonly saveState: (signal: AbortSignal) => Promise<SavedState>;
  /** Opens the destination. The signal aborts when the schedule stops. */
  readonly openStorage: (signal: AbortSignal) => BackupStorage;
  readonly retentionMs: () => number;
  /** The initial schedule, which {@link ScheduledBackups.configure} changes. */
  readonly schedule: BackupSchedule;
  readonly brokerId: string;
  readonly monVersion: string;
  /** Returns the id of the store's content, or "" if it has none. */
  readonly storeId: () => string;
  readonly clock: Clock;
  /** Whether old backups may be deleted now. They may not while the clock is in doubt or the schedule could be rolled back. */
  readonly mayDelete?: (() => boolean) | undefined;
  readonly logger: Logger;
}

/** Why the last scheduled backup counts as failed. */
export interface BackupFailure {
  /** Whether a file was written that lacks some data. Otherwise no file was written. */
  readonly isIncomplete: boolean;
  readonly reason: string;
  /** When the newest complete backup was started, in milliseconds since the Unix epoch; undefined if none is known. */
  readonly lastCompleteMs: number | undefined;
}

/** The retry delay after a failed backup, in milliseconds, unless the next one is due earlier. */
const retryDelayMs = 60_000;
/** The first retry delay after an incomplete backup. It is long and then doubles, because each attempt writes a whole file. */
const incompleteRetryMs = 900_000;

/**
 * Backs up a store periodically, and deletes old backups. The time of the last complete backup is read from the file names, so a
 * restart does not shift the schedule.
 */
export class ScheduledBackups {
  readonly #deps: ScheduledBackupsDeps;
  readonly #stopped = new AbortController();
  readonly #directory: BackupDirectory;
  #schedule: BackupSchedule;
  #isStarted = false;
  /** Undefined while a backup is under way, or none is scheduled. */
  #timer: Timer | undefined;
  #running: Promise<void> = Promise.resolve();
  #last: BackupFacts | undefined;
  /** The ring of the last attempt, or of the newest complete backup if there was none since the start. */
  #triedRingId: string | undefined;
  #failures = 0;
  #incompleteInRow = 0;
  #failure: Omit<BackupFailure, "lastCompleteMs"> | undefined;

  constructor(deps: ScheduledBackupsDeps) {
    this.#deps = deps;
    this.#schedule = deps.schedule;
    this.#directory = new BackupDirectory(deps.openStorage(this.#stopped.signal), deps.brokerId);
  }

  /** Undefined if the last backup was complete, or if none is scheduled. */
  get failure(): BackupFailure | undefined {
    if (this.#failure === undefined || this.#schedule.everyMs === 0) return undefined;
    return { ...this.#failure, lastCompleteMs: this.#last?.createdAtMs };
  }

  get lastComplete(): BackupFacts | undefined {
    return this.#last;
  }

  /** Starts the next backup now, unless one was tried under this ring. It does nothing while one is under way. */
  cover(ringId: string): void {
    if (this.#triedRingId !== ringId && this.startEarly()) this.#triedRingId = ringId;
  }

  /** Starts the next backup now. @returns false if one is under way, or none is scheduled */
  startEarly(): boolean {
    if (this.#timer === undefined) return false;
    this.#timer.cancel();
    this.#plan(0, true);
    return true;
  }

  /** Call it when the store is open. */
  start(): void {
    this.#isStarted = true;
    this.#running = this.#running.then(() => this.#find());
  }

  /** Follows another schedule. A backup that is under way is completed. */
  configure(schedule: BackupSchedule): void {
    const { everyMs, isStandby } = this.#schedule;
    const isOtherPeriod = schedule.everyMs !== everyMs || schedule.isStandby !== isStandby;
    this.#schedule = schedule;
    if (isOtherPeriod && this.#isStarted) this.start();
  }

  /** Stops the schedule. A running backup is aborted, and its partial file is removed. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    this.#timer?.cancel();
    await this.#running;
  }

  addMetrics(registry: Registry): void {
    const isScheduled = (): boolean => this.#schedule.everyMs > 0;
    const gauge = (name: string, help: string, read: () => number | undefined): void => {
      new Gauge({
        name,
        help,
        registers: [registry],
        collect() {
          const value = isScheduled() ? read() : undefined;
          if (value === undefined) this.remove();
          else this.set(value);
        },
      });
    };
    gauge(
      "mon_backup_age_seconds",
      "Time since the newest complete scheduled backup was started; absent while there is none.",
      () => this.#last && (this.#deps.clock.now() - this.#last.createdAtMs) / 1_000,
    );
    gauge(
      "mon_backup_interval_seconds",
      "The configured interval between backups.",
      () => this.#schedule.everyMs / 1_000,
    );
    gauge("mon_backup_bytes", "Bytes of the newest complete scheduled backup.", () => this.#last?.bytes ?? 0);
    gauge("mon_backup_failed", "1 if the last scheduled backup failed or is incomplete, otherwise 0.", () =>
      Number(this.#failure !== undefined),
    );
    const failures = (): number => this.#failures;
    new Counter({
      name: "mon_backup_failures_total",
      help: "Scheduled backups that could not be made, or are incomplete.",
      registers: [registry],
      collect() {
        this.reset();
        this.inc(failures());
      },
    });
  }

  async #find(): Promise<void> {
    const { clock, logger } = this.#deps;
    const { everyMs, isStandby } = this.#schedule;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (everyMs === 0 && !isStandby) return;
    try {
      // Backups dated in the future are ignored, because they would delay the next one until then.
      const past = (await this.#directory.list()).filter(({ createdAtMs }) => createdAtMs <= clock.now());
      const last = past.findLast(({ isComplete }) => isComplete);
      this.#last = last && (await this.#directory.describe(last));
      this.#triedRingId ??= this.#last?.membership?.ringId;
      const newest = past.at(-1);
      if (newest?.isComplete === false && !isStandby)
        this.#failure ??= { isIncomplete: true, reason: `${newest.name} lacks some data` };
    } catch (error) {
      logger.warn({ err: error }, "could not look for backups that were made before");
    }
    if (isStandby) return;
    const lastMs = this.#failure === undefined ? this.#last?.createdAtMs : undefined;
    this.#plan(lastMs === undefined ? 0 : lastMs + everyMs - clock.now());
  }

  #plan(waitMs: number, isEarly = false): void {
    if (this.#stopped.signal.aborted) return;
    this.#timer = this.#deps.clock.setTimeout(
      () => {
        this.#timer = undefined;
        this.#running = this.#running.then(() => this.#make(isEarly));
      },
      Math.max(0, waitMs),
    );
  }

  async #make(isEarly: boolean): Promise<void> {
    const { clock, logger } = this.#deps;
    const { everyMs } = this.#schedule;
    const createdAtMs = Math.floor(clock.now());
    const beganAt = monotonicNow(clock);
    const tookMs = (): number => monotonicNow(clock) - beganAt;
    try {
      const { bytes, fragments, partitions, partitionsDamaged, omissions } = await this.#write(createdAtMs);
      await this.#record(createdAtMs, omissions);
      // The older backups may still be needed: by a restore, or until all members have one of the new ring.
      const removed = await this.#prune(createdAtMs, this.#schedule.keep * (isEarly ? 2 : 1));
      const facts = { bytes, fragments, partitions, removed, durationMs: tookMs() };
      if (omissions.length === 0) {
        logger.info(facts, "made a scheduled backup");
        this.#plan(everyMs - tookMs());
      } else {
        logger.error(
          { ...facts, partitionsDamaged, omissions },
          "made a scheduled backup of what could be read",
        );
        this.#plan(backoffMs(this.#incompleteInRow - 1, incompleteRetryMs, everyMs));
      }
    } catch (error) {
      if (this.#stopped.signal.aborted) return;
      this.#failures++;
      this.#failure = { isIncomplete: false, reason: error instanceof Error ? error.message : String(error) };
      logger.error({ err: error }, "could not make a scheduled backup");
      this.#plan(Math.min(retryDelayMs, everyMs));
    }
  }

  async #write(createdAtMs: number): Promise<AddedBackup> {
    const { store, storeId, brokerId, monVersion, saveState, logger } = this.#deps;
    // Leftovers may take up the space that this backup needs, but failing to remove them must not prevent it.
    await this.#directory
      .removeLeftovers()
      .catch((error: unknown) => logger.warn({ err: error }, "could not remove unfinished backups"));
    const { signal } = this.#stopped;
    const { documents, omissions } = await saveState(signal);
    this.#triedRingId = membershipOf({ documents })?.ringId;
    const options = { createdAtMs, monVersion, storeId: storeId(), brokerId, documents, signal };
    const onDamagedPart = (part: string): void => {
      logger.warn({ part }, "a part of earlier backups is missing or damaged, and is written again");
      if (this.#last?.partNames.has(part)) this.#last = undefined;
    };
    const { incremental, keep } = this.#schedule;
    return incremental
      ? await this.#directory.addIncremental(store, { ...options, keep, onDamagedPart }, omissions)
      : await this.#directory.add(createdAtMs, createBackup(store, options), omissions);
  }

  async #record(createdAtMs: number, omissions: readonly string[]): Promise<void> {
    if (omissions.length > 0) {
      this.#failures++;
      this.#incompleteInRow++;
      this.#failure = { isIncomplete: true, reason: omissions.join(", and ") };
      return;
    }
    const stored = (await this.#directory.list()).find((backup) => backup.createdAtMs === createdAtMs);
    if (stored === undefined) throw new Error("the new backup is not listed in its directory");
    this.#last = await this.#directory.describe(stored);
    this.#incompleteInRow = 0;
    this.#failure = undefined;
  }

  /** Deletes old backups. It never rejects, because the new backup is stored and the next run retries. */
  async #prune(createdAtMs: number, keep: number): Promise<number> {
    const { mayDelete, retentionMs, logger } = this.#deps;
    if (mayDelete?.() === false) return 0;
    try {
      return await this.#directory.prune({
        keep,
        lastMs: createdAtMs,
        retentionMs: retentionMs(),
      });
    } catch (error) {
      logger.error({ err: error }, "could not delete old backups");
      return 0;
    }
  }
}
