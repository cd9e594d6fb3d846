import type { Loss } from "../loss/loss.ts";

/** Where and when a backup was made. */
export interface BackupHeader {
  /** In milliseconds since the Unix epoch. The backup contains every write that was acknowledged before this time. */
  readonly createdAtMs: number;
  /** The version of mon that made it, as semver. */
  readonly monVersion: string;
  /** `CompleteStore.kind` of the store. */
  readonly storeKind: string;
  /** The id of the store's data; empty if the store has none. */
  readonly storeId: string;
  /** The broker that owned the store; empty if there was none. */
  readonly brokerId: string;
  /** State from outside the store by name, such as a broker's boards. This library carries it without reading it. */
  readonly documents?: Readonly<Record<string, string>> | undefined;
}

/** What a backup holds. */
export interface BackupCounts {
  /** The number of partitions. A partition is one hour of one host. */
  readonly partitions: number;
  /**
   * Partitions that were partly unreadable when the backup was made, plus an empty one for each loss of the store. Readable fragments
   * are included. The backup is complete if this is 0.
   */
  readonly partitionsDamaged: number;
  /** In version 2, each timestamp of a chunk counts as one. */
  readonly fragments: number;
  /** Hosts whose metadata is included. */
  readonly hosts: number;
  /** The oldest and the newest timestamp, in milliseconds since the Unix epoch; null when there are no fragments. */
  readonly startMs: number | null;
  readonly endMs: number | null;
}

/** The result of reading and verifying a complete backup. */
export interface BackupSummary extends BackupCounts {
  readonly header: BackupHeader;
  /** The total size of the backup, with its parts. */
  readonly bytes: number;
  /** The uncompressed size of the fragments, or in version 2 that of the chunks. */
  readonly fragmentBytes: number;
  /** Describes the first hundred damaged partitions. */
  readonly damage: readonly string[];
  /** What the backup lacks; absent if it is not known to lack anything. */
  readonly losses?: readonly Loss[];
  /** Whether the backup was made of a store that lists its losses. Otherwise it may lack samples without saying so. */
  readonly tracksLosses?: boolean;
  /** SHA-256 of everything before the trailer, in hexadecimal. */
  readonly sha256: string;
  /** The files that have the samples of an incremental backup, with the names of those that are missing or damaged. */
  readonly parts?: { readonly count: number; readonly unreadable: readonly string[] };
}
