import { constants } from "node:fs";
import { type FileHandle, open, readFile } from "node:fs/promises";
import { dirname } from "node:path";
import { makeDirectory } from "@mon/base/node";
import { addGauges, type Logger, Recurring } from "@mon/runtime";
import type { Registry } from "prom-client";
import { AvailabilityRecord, type RecordedMinute } from "./availability-record.ts";

/** Dependencies of {@link Availability}. */
export interface AvailabilityDeps {
  /** The file that persists the record; undefined for a broker without a data directory. */
  readonly file: string | undefined;
  /** Whether reports are accepted now. */
  readonly isAvailable: () => boolean;
  readonly now: () => number;
  readonly monotonicNow: () => number;
  readonly logger: Pick<Logger, "warn">;
}

/** How often availability is checked, in milliseconds. */
const periodMs = 1_000;
/**
 * The longest normal time between two checks, in milliseconds. A longer gap means that the process stalled and accepted no
 * reports.
 */
const stallMsMax = 4_000;
/** The record is written once in this many checks. A broker that is killed counts as stopped since the last write. */
const checksPerWrite = 5;

const hourMs = 3_600_000;
/** The periods, up to now, for which availability is reported. */
const windows: Readonly<Record<"1h" | "1d" | "30d", number>> = {
  "1h": hourMs,
  "1d": 24 * hourMs,
  "30d": 720 * hourMs,
};
/** For each period, the share of time in which reports were accepted. */
export type AvailabilityShares = Readonly<Record<keyof typeof windows, number>>;

/**
 * The share of time in which reports were accepted, over the past hour, day and 30 days. Time in which this broker was stopped or
 * stalled is downtime, unless {@link merge} shows otherwise.
 */
export class Availability {
  readonly #deps: AvailabilityDeps;
  readonly #checking: Recurring = new Recurring(async () => {
    this.look();
    if (this.#checks++ % checksPerWrite === 0 && this.#file !== undefined) await this.#write(this.#file);
  }, periodMs);
  #record = new AvailabilityRecord();
  #file: FileHandle | undefined;
  /** The time of the last check, on the monotonic clock; undefined before the start. */
  #checkedMs: number | undefined;
  #checks = 0;
  #writtenMs = 0;
  #canWrite = true;
  /** The number of merges that changed the record, now and at the last write. */
  #merges = 0;
  #writtenMerges = 0;
  #downtimeBeforeStartMs: number | undefined;

  constructor(deps: AvailabilityDeps) {
    this.#deps = deps;
  }

  /** For about how long no reports had been accepted at the start; undefined without a stored record. */
  get downtimeBeforeStartMs(): number | undefined {
    return this.#downtimeBeforeStartMs;
  }

  /** Continues the stored record, if there is one. */
  async start(): Promise<void> {
    const { file, now, monotonicNow, logger } = this.#deps;
    if (file !== undefined) {
      try {
        makeDirectory(dirname(file));
        this.#file = await open(file, constants.O_RDWR | constants.O_CREAT);
        this.#record = new AvailabilityRecord(await readFile(file));
      } catch (error) {
        logger.warn({ err: error, file }, "availability is not kept over restarts: the file cannot be used");
      }
    }
    const { notedMs } = this.#record;
    if (notedMs > 0) {
      this.#record.note(notedMs, now(), false);
      this.#downtimeBeforeStartMs = this.#record.lastDowntimeMs;
    }
    this.#checkedMs = monotonicNow();
    this.#checking.wake();
  }

  /** Idempotent. */
  async stop(): Promise<void> {
    await this.#checking.stop();
    const file = this.#file;
    if (file === undefined) return;
    await this.#write(file);
    this.#file = undefined;
    await file.close();
  }

  addTo(registry: Registry, name: string, help: string): void {
    addGauges(registry, { name, help, labelNames: ["window"] }, () =>
      Object.entries(this.shares() ?? {}).map(([window, share]) => [{ window }, share] as const),
    );
  }

  /** Returns the availability in each window up to now, from 0 to 1; undefined while nothing is recorded. */
  shares(): AvailabilityShares | undefined {
    this.look();
    const nowMs = this.#deps.now();
    const [hour, day, month] = Object.values(windows).map((ms) => this.#record.shareOf(ms, nowMs));
    if (hour === undefined || day === undefined || month === undefined) return undefined;
    return { "1h": hour, "1d": day, "30d": month };
  }

  /** Records the time since the last check. Does nothing before the start. */
  look(): void {
    if (this.#checkedMs === undefined) return;
    const { isAvailable, now, monotonicNow } = this.#deps;
    const nowMs = now();
    const passedMs = monotonicNow() - this.#checkedMs;
    this.#checkedMs += passedMs;
    const hasStalled = passedMs > stallMsMax;
    this.#record.note(nowMs - passedMs, nowMs, !hasStalled && isAvailable());
  }

  /** Returns the record up to now; undefined before the start. */
  read(): Pick<AvailabilityRecord, "at" | "minutesWithDowntime" | "notedMs"> | undefined {
    this.look();
    return this.#checkedMs === undefined ? undefined : this.#record;
  }

  /** Corrects the downtime with what another broker has recorded. */
  merge(minutes: readonly RecordedMinute[]): void {
    for (const minute of minutes) if (this.#record.merge(minute)) this.#merges++;
  }

  /** Writes the changed ranges. If this fails, the next write includes them. */
  async #write(file: FileHandle): Promise<void> {
    const { bytes, notedMs } = this.#record;
    const merges = this.#merges;
    // A merge may have changed any minute.
    const sinceMs = merges === this.#writtenMerges ? this.#writtenMs : 0;
    try {
      for (const { start, end } of this.#record.changesSince(sinceMs))
        await file.write(bytes, start, end - start, start);
      this.#writtenMs = notedMs;
      this.#writtenMerges = merges;
      this.#canWrite = true;
    } catch (error) {
      if (this.#canWrite) this.#deps.logger.warn({ err: error }, "could not write the availability file");
      this.#canWrite = false;
    }
  }
}
