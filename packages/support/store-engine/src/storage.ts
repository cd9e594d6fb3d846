import type { Blobs } from "./blobs/blobs.ts";
import type { Database } from "./database/database.ts";
import type { Journals } from "./journal/journals.ts";
import type { SharedStorage } from "./sharing/shared-storage.ts";

/** The data of a store while it is open. The journals are closed first, and the database last. */
export interface Storage {
  readonly journals: Journals;
  readonly blobs: Blobs;
  readonly database: Database;
  /** Is given if other processes may have the store open too. Its journals and records are then written through it. */
  readonly shared?: SharedStorage;
}

/** Keeps the space that a store needs to open, and to delete or expire data. */
export interface Reserve {
  /** Why writes are refused; undefined while there is room. */
  readonly refusal: string | undefined;
  /** The free space below which writes are refused. */
  readonly floorBytes: number;
  /** Called once the storage is open. It stays open until {@link stop} has resolved. */
  start(): Promise<void>;
  stop(): Promise<void>;
  /** Measures the free space. It never rejects. */
  check(): Promise<void>;
  /** Starts a check in the background unless there was a recent one. */
  checkIfDue(): void;
  /** Runs work that must succeed although writes are refused. */
  lend<T>(work: () => Promise<T>): Promise<T>;
}
