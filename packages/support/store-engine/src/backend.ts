import type { StoreError } from "@mon/store";
import type { VerifyResult } from "@mon/store/internal";
import type { Blobs } from "./blobs/blobs.ts";
import type { Contents } from "./contents.ts";
import type { Database } from "./database/database.ts";
import type { Journals } from "./journal/journals.ts";

/** Where a store keeps its data. */
export interface Backend {
  /** Names the place in messages. */
  readonly location: string;
  /**
   * Takes exclusive use of the data. It is called again after a failure, when the former storage is closed.
   *
   * @throws {StoreError} STORE_LOCKED, STORE_UNUSABLE, STORE_CORRUPT, STORE_UNAVAILABLE
   */
  open(): Promise<Storage>;
  /** Throws if opening is certain to fail now. The former storage then stays open for reads. */
  assertCanOpen(): Promise<void>;
  /** Returns the size of the data. It never rejects. */
  bytes(): Promise<number>;
  /** Verifies all checksums. */
  verify(deps: VerifyDeps): Promise<VerifyResult>;
  createReserve(deps: ReserveDeps): Reserve | undefined;
}

/** The data of a store while it is open. The journals are closed first, and the database last. */
export interface Storage {
  readonly journals: Journals;
  readonly blobs: Blobs;
  readonly database: Database;
}

export interface VerifyDeps {
  readonly contents: Contents;
  /** Called with the number of bytes read. It waits to limit the rate, or rejects to end the verification. */
  readonly pace: (bytes: number) => Promise<void>;
  /** Refuses writes with this reason until the storage has been opened again, and waits for that. */
  readonly reopen: (failure: StoreError) => Promise<void>;
}

export interface ReserveDeps {
  readonly largestSegmentBytes: () => number;
  /** Called when {@link Reserve.refusal} begins or ends. */
  readonly onChange: (refusal: string | undefined) => void;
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
