/** How far a migration is: what survives a restart. */
export interface MigrationRecord {
  /**
   * - `copying`: both stores are written to, and what was there before is copied;
   * - `verifying`: all of it is there, as far as is known, and is compared;
   * - `switched`: the target alone is written to and read.
   */
  readonly phase: "copying" | "verifying" | "switched";
  /** Names the store that data comes from, without secrets. */
  readonly from: string;
  /** Names the store that it goes to, without secrets. */
  readonly to: string;
  readonly order: MigrationOrder;
  /** Bytes copied in a second at most; undefined for as fast as it goes. */
  readonly bytesPerSecondMax: number | undefined;
  readonly startedAtMs: number;
  /** The start of the last window that has been copied; undefined before the first. */
  readonly copiedWindowMs: number | undefined;
  /** Fragments copied, and their bytes, repeats of restarts and repairs among them. */
  readonly fragments: number;
  readonly bytes: number;
  /** Partitions that were copied again since they differed. */
  readonly repaired: number;
  /** When it was switched; undefined before. */
  readonly switchedAtMs: number | undefined;
}

/** What is copied first: `newest` serves readers who look at today, `oldest` races with retention. */
export type MigrationOrder = "newest" | "oldest";

/** Keeps the record of a migration. */
export interface MigrationJournal {
  /** Durable when it resolves, all or nothing. */
  save(record: MigrationRecord): Promise<void>;
  /** Forgets the record; durable when it resolves. */
  clear(): Promise<void>;
}
