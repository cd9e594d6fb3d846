import { setImmediate as nextTurn } from "node:timers/promises";
import { type Clock, monotonicNow, type Timer } from "@mon/base";
import type { Logger } from "@mon/runtime";
import type { MetricStore } from "@mon/store";
import { createBackup } from "@mon/store/backup";
import { Counter, Gauge, type Registry } from "prom-client";
import type { BackupDirectory } from "./backup-directory.ts";
import { type BackupDocument, saveDocuments } from "./backup-documents.ts";

/** When backups are made, and how many are kept. */
export interface BackupSchedule {
  /** How often, in milliseconds; 0 for never. */
  readonly everyMs: number;
  readonly keep: number;
}

/** What scheduled backups work with. */
export interface ScheduledBackupsDeps {
  readonly store: MetricStore;
  /** What backups include in addition to the store. */
  readonly documents?: readonly BackupDocument[] | undefined;
  readonly directory: BackupDirectory;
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

/** The retry delay after a failed backup, in milliseconds, unless the next one is due earlier. */
const retryDelayMs = 60_000;

/**
 * Backs up a store periodically, and deletes old backups. The time of the last backup is read from the file names, so a restart
 * does not shift the schedule.
 */
export class ScheduledBackups {
  readonly #deps: ScheduledBackupsDeps;
  readonly #stopped = new AbortController();
  #schedule: BackupSchedule;
  #isStarted = false;
  #timer: Timer | undefined;
  #running: Promise<void> = Promise.resolve();
  #lastMs: number | undefined;
  #lastBytes = 0;
  #failures = 0;

  constructor(deps: ScheduledBackupsDeps) {
    this.#deps = deps;
    this.#schedule = deps.schedule;
  }

  /** Call it when the store is open. */
  start(): void {
    this.#isStarted = true;
    this.#running = this.#running.then(() => this.#find());
  }

  /** Follows another schedule. A backup that is under way is completed. */
  configure(schedule: BackupSchedule): void {
    const isOtherPeriod = schedule.everyMs !== this.#schedule.everyMs;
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
      "Time since the newest scheduled backup was started; absent while there is none.",
      () => (this.#lastMs === undefined ? undefined : (this.#deps.clock.now() - this.#lastMs) / 1_000),
    );
    gauge(
      "mon_backup_interval_seconds",
      "The configured interval between backups.",
      () => this.#schedule.everyMs / 1_000,
    );
    gauge("mon_backup_bytes", "Bytes of the newest scheduled backup.", () => this.#lastBytes);
    const failures = (): number => this.#failures;
    new Counter({
      name: "mon_backup_failures_total",
      help: "Scheduled backups that could not be made.",
      registers: [registry],
      collect() {
        this.reset();
        this.inc(failures());
      },
    });
  }

  async #find(): Promise<void> {
    const { directory, clock, logger } = this.#deps;
    const { everyMs } = this.#schedule;
    this.#timer?.cancel();
    if (everyMs === 0) return;
    try {
      // Backups dated in the future are ignored, because they would delay the next one until then.
      const last = (await directory.list()).findLast(({ createdAtMs }) => createdAtMs <= clock.now());
      if (last !== undefined) {
        this.#lastMs = last.createdAtMs;
        this.#lastBytes = await directory.bytesOf(last);
      }
    } catch (error) {
      logger.warn({ err: error }, "could not look for backups that were made before");
    }
    this.#plan(this.#lastMs === undefined ? 0 : this.#lastMs + everyMs - clock.now());
  }

  #plan(waitMs: number): void {
    if (this.#stopped.signal.aborted) return;
    this.#timer = this.#deps.clock.setTimeout(
      () => {
        this.#running = this.#running.then(() => this.#make());
      },
      Math.max(0, waitMs),
    );
  }

  async #make(): Promise<void> {
    const { directory, clock, logger } = this.#deps;
    const { everyMs } = this.#schedule;
    const createdAtMs = clock.now();
    const beganAt = monotonicNow(clock);
    const tookMs = (): number => monotonicNow(clock) - beganAt;
    try {
      const { bytes, fragments, partitions, partitionsDamaged } = await directory.add(
        createdAtMs,
        this.#pieces(createdAtMs),
        this.#stopped.signal,
      );
      this.#lastMs = createdAtMs;
      this.#lastBytes = bytes;
      const removed = await this.#prune(createdAtMs);
      const facts = { bytes, fragments, partitions, removed, durationMs: tookMs() };
      if (partitionsDamaged === 0) logger.info(facts, "made a scheduled backup");
      else logger.error({ ...facts, partitionsDamaged }, "made a scheduled backup of what could be read");
      this.#plan(everyMs - tookMs());
    } catch (error) {
      if (this.#stopped.signal.aborted) return;
      this.#failures++;
      logger.error({ err: error }, "could not make a scheduled backup");
      this.#plan(Math.min(retryDelayMs, everyMs));
    }
  }

  /** Deletes old backups. It never rejects, because the new backup is complete and the next run retries. */
  async #prune(createdAtMs: number): Promise<number> {
    const { directory, mayDelete, logger } = this.#deps;
    if (mayDelete?.() === false) return 0;
    try {
      return await directory.prune(this.#schedule.keep, createdAtMs);
    } catch (error) {
      logger.error({ err: error }, "could not delete old backups");
      return 0;
    }
  }

  async *#pieces(createdAtMs: number): AsyncGenerator<Uint8Array> {
    const { store, storeId, documents, brokerId, monVersion } = this.#deps;
    const { signal } = this.#stopped;
    for await (const piece of createBackup(store, {
      createdAtMs,
      monVersion,
      storeId: storeId(),
      brokerId,
      documents: saveDocuments(documents),
      signal,
    })) {
      yield piece;
      // Yield to the event loop, so that the backup does not delay reports.
      await nextTurn();
    }
  }
}
