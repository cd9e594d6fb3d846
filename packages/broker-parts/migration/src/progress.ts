import type { MigrationRecord } from "./record.ts";

/** How far a migration is. */
export interface MigrationProgress {
  readonly record: MigrationRecord;
  /** Partitions of this phase, and those that are done. */
  readonly partitions: number;
  readonly partitionsDone: number;
  /** Samples that were compared and are the same in both. */
  readonly samplesVerified: number;
  /** Bytes of fragments copied in a second, over this phase. */
  readonly bytesPerSecond: number;
  /** How long this phase takes from now on at this speed; undefined while it cannot be estimated. */
  readonly remainingMs: number | undefined;
  /** Bytes that have been written to the first store and wait for the second. */
  readonly backlogBytes: number;
  /** What it waits for, for people; undefined when it does not. */
  readonly waitsFor: string | undefined;
  /** What of the source cannot be read and so is not moved, for people: the first hundred. */
  readonly damage: readonly string[];
}

/** How far a migration is that does not run. */
export function restingProgress(record: MigrationRecord): MigrationProgress {
  return { ...new ProgressMeter(0).progress(0), record, backlogBytes: 0 };
}

/** Damage told of by name. */
const damageMax = 100;

/** Measures how far a migration is. */
export class ProgressMeter {
  /** When the phase began. */
  #startMs: number;
  #partitions = 0;
  #partitionsDone = 0;
  /** Those of them that an earlier run has done. */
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

  /** Partitions are done, and were before this run. */
  skip(partitions: number): void {
    this.#partitionsDone += partitions;
    this.#partitionsBefore += partitions;
  }

  /** One more is done. */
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
    // Partitions that came into being meanwhile are done too.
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
