/** The durable state of a migration, from which it resumes after a restart. */
export interface MigrationRecord {
  /**
   * - `copying`: writes go to both stores, and the existing data is copied;
   * - `verifying`: the copy has finished, and the stores are compared;
   * - `switched`: only the target is written and read.
   */
  readonly phase: "copying" | "verifying" | "switched";
  /** The name of the source, without secrets. */
  readonly from: string;
  /** The name of the target, without secrets. */
  readonly to: string;
  readonly order: MigrationOrder;
  /** The copy rate limit, or undefined for none. */
  readonly bytesPerSecondMax: number | undefined;
  readonly startedAtMs: number;
  /** The start of the last window that has been copied; undefined before the first. */
  readonly copiedWindowMs: number | undefined;
  /** The fragments and bytes copied, including those that were copied again after a restart or for a repair. */
  readonly fragments: number;
  readonly bytes: number;
  /** The number of partitions that were copied again because they differed. */
  readonly repaired: number;
  /** When it was switched; undefined before. */
  readonly switchedAtMs: number | undefined;
}

/** Which data is copied first. `newest` makes recent data available first, and `oldest` copies data before it expires. */
export type MigrationOrder = "newest" | "oldest";

/** Keeps the record of a migration. */
export interface MigrationJournal {
  /** Saves the record atomically. It is durable when the promise resolves. */
  save(record: MigrationRecord): Promise<void>;
  /** Forgets the record; durable when it resolves. */
  clear(): Promise<void>;
}
