import type { Matcher } from "../matcher/matcher.ts";
import type { TimeRange } from "../sample/time-range.ts";
import type { MemoryAccount } from "./memory-account.ts";

/** The samples that another thread wants to read. */
export interface SnapshotRequest {
  /** A series is included if it meets all matchers of any of these. */
  readonly selectors: readonly (readonly Matcher[])[];
  readonly range: TimeRange;
  /** The only hosts that will be read; by default all. */
  readonly hostIds?: readonly string[] | undefined;
  /** The only shard of the values of `instance` that will be read; by default all. */
  readonly instanceShard?: { readonly index: number; readonly count: number } | undefined;
  /** Is charged for the samples that are copied, until the snapshot is released. */
  readonly memory?: MemoryAccount | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** What another thread needs to read some samples from the store's files, as they are at one moment. */
export interface StoreSnapshot {
  /** It can be sent through a message port. Only the store's own package can interpret it. */
  readonly data: unknown;
  /** The buffers in `data` that may be transferred. */
  readonly buffers: readonly ArrayBuffer[];
  /**
   * Allows the store to delete the files. Call it exactly once, when the other thread has finished reading or has died.
   *
   * @param damage - the damage that the reader has found
   */
  release(damage: readonly string[]): void;
}
