import type { Loss } from "./damage.ts";

/** A key and its value. */
export type Entry = [key: Uint8Array, value: Uint8Array];

/** Keys from `gte` on, before `lt`. */
export interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

/** The records as they were at one time. Only chunks are read through a snapshot. */
export interface Snapshot extends AsyncDisposable {
  close(): Promise<void>;
}

/** A change of one key. */
export type Operation =
  | {
      readonly type: "put";
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** Set if the change only moves data that the other processes of a shared store know already. */
      readonly isImplied?: boolean;
    }
  | { readonly type: "del"; readonly key: Uint8Array };

export interface ScanOptions {
  readonly snapshot?: Snapshot;
  /** Whether what is read stays in the database's cache; true by default. */
  readonly fillCache?: boolean;
  /** Is told of corruption after all readable entries were yielded. Without it, the scan throws. */
  readonly onDamage?: (reason: string) => void;
  /** How much one step reads. Default `long`. Scans that run by the thousand take `short` pages. */
  readonly page?: "long" | "short";
}

/** The losses that a database has found in its own storage, and records apart from its keys. */
export interface StorageLosses {
  readonly all: readonly Loss[];
  /** Whether any loss is newer than the last rebuild of the catalogue. */
  readonly areNew: boolean;
  /** Marks all losses as known to the catalogue, which has been completed from the remaining samples. */
  markCompleted(): Promise<void>;
  remove(loss: Loss): Promise<void>;
  /** Forgets the losses of data that is past retention. */
  trim(beforeMs: number): Promise<void>;
}

/** The records of a store: binary keys in order, with their values. Errors are `StoreError`s. */
export interface Database {
  readonly tableLosses: StorageLosses;
  /** What opening repaired, as text. */
  readonly unreadable: readonly string[];
  /** Applies operations atomically and durably. Their bytes are copied before this returns its promise. */
  write(operations: readonly Operation[]): Promise<void>;
  /** Reads the entries of the keys that exist. On corruption it calls `onDamage` and returns none. */
  entriesOf(
    keys: readonly Uint8Array[],
    onDamage: (reason: string) => void,
    options?: Pick<ScanOptions, "snapshot" | "fillCache">,
  ): Promise<Entry[]>;
  /** Takes a snapshot, which the caller must close. */
  snapshot(): Snapshot;
  /** Yields the entries of a range in key order, one page for each turn of the event loop. */
  scan(range: KeyRange, options?: ScanOptions): AsyncGenerator<Entry[]>;
  /** The least readable key of a range; what lies before it may be damaged. */
  firstKey(range: KeyRange, snapshot?: Snapshot): Promise<Uint8Array | undefined>;
  /** Returns the first `count` keys of a range, or none if they are damaged. */
  firstKeys(range: KeyRange, count: number, snapshot?: Snapshot): Promise<Uint8Array[]>;
  /** A skip scan: after yielding a key, it continues at `next(key)`. */
  hop(
    range: KeyRange,
    next: (key: Uint8Array) => Uint8Array,
    snapshot?: Snapshot,
  ): AsyncGenerator<Uint8Array>;
  /** Deletes a range; a crash may bring it back. */
  clear(range: KeyRange): Promise<void>;
  /** Estimates the size of a range. */
  sizeOf(range: KeyRange): Promise<number>;
  /** Frees the space of the deleted keys of a range. */
  compact(range: KeyRange): Promise<void>;
  /** Closes snapshots and scans too. Idempotent. */
  close(): Promise<void>;
}
