import type { MigrationRecord } from "./record.ts";

/** How far a migration is. */
export interface MigrationProgress {
  readonly record: MigrationRecord;
  /** Partitions of this phase, and those that are done. */
  readonly partitions: number;
  readonly partitionsDone: number;
  /** Samples that were compared and are the same in both. */
  readonly samplesVerified: number;
  /** The average copy rate of this phase, in bytes of fragments. */
  readonly bytesPerSecond: number;
  /** The estimated remaining time of this phase, or undefined until there is an estimate. */
  readonly remainingMs: number | undefined;
  /** Bytes that were written to the source and are queued for the target. */
  readonly backlogBytes: number;
  /** A human-readable reason why the migration is waiting, or undefined if it is not. */
  readonly waitsFor: string | undefined;
  /** Descriptions of the first hundred parts of the source that are unreadable, and therefore not moved. */
  readonly damage: readonly string[];
}

/** Returns the progress of a migration that is not running. */
export function restingProgress(record: MigrationRecord): MigrationProgress {
  return { ...new ProgressMeter(0).progress(0), record, backlogBytes: 0 };
}

/** Maximum descriptions of damage to keep. */
const damageMax = 100;

/** Measures how far a migration is. */
export class ProgressMeter {
  /** When the phase began. */
  #startMs: number;
  #partitions = 0;
  #partitionsDone = 0;
  /** The partitions that an earlier run had already completed. */
  #partitionsBefore = 0;
  #bytes = 0;
  #samplesVerified = 0;
  #waitsFor: string | undefined;
  readonly #damage = new Set<string>();

  constructor(nowMs: number) {
    this.#startMs = nowMs;
  }

  /** A phase begins. */
  begin(partitions: number, nowMs: number): void {
    this.#startMs = nowMs;
    this.#partitions = partitions;
    this.#partitionsDone = 0;
    this.#partitionsBefore = 0;
    this.#bytes = 0;
    this.#samplesVerified = 0;
  }

  /** Counts partitions that an earlier run has completed. */
  skip(partitions: number): void {
    this.#partitionsDone += partitions;
    this.#partitionsBefore += partitions;
  }

  /** Counts one completed partition. */
  partition(): void {
    this.#partitionsDone++;
  }

  copied(bytes: number): void {
    this.#bytes += bytes;
  }

  verified(samples: number): void {
    this.#samplesVerified += samples;
  }

  waitsFor(what: string | undefined): void {
    this.#waitsFor = what;
  }

  damaged(what: string): void {
    if (this.#damage.size < damageMax) this.#damage.add(what);
  }

  progress(nowMs: number): Omit<MigrationProgress, "record" | "backlogBytes"> {
    const elapsedMs = Math.max(1, nowMs - this.#startMs);
    // Partitions that were created during the phase can push the count above the initial total.
    const partitions = Math.max(this.#partitions, this.#partitionsDone);
    const doneNow = this.#partitionsDone - this.#partitionsBefore;
    const left = partitions - this.#partitionsDone;
    return {
      partitions,
      partitionsDone: this.#partitionsDone,
      samplesVerified: this.#samplesVerified,
      bytesPerSecond: (this.#bytes / elapsedMs) * 1_000,
      remainingMs: doneNow === 0 ? undefined : Math.round((elapsedMs / doneNow) * left),
      waitsFor: this.#waitsFor,
      damage: [...this.#damage],
    };
  }
}
