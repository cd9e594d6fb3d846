import type { Chunk } from "../chunk/chunk.ts";
import type { Fragment } from "../fragment/fragment.ts";
import type { Loss } from "../loss/loss.ts";
import type { Partition } from "../store.ts";
import type { HostDocument } from "./document.ts";
import type { ListedPart } from "./part-list.ts";
import type { BackupHeader } from "./summary.ts";

/** Samples of a partition, or the reason why some are missing. A partition's records are consecutive, and damage comes last. */
export type PartitionRecord = {
  readonly partition: Partition;
  /** In a part of an incremental backup, the index into {@link ListedPart.cells}. */
  readonly cell?: number;
} & (
  | { readonly kind: "fragments"; readonly fragments: readonly Fragment[] }
  | { readonly kind: "chunk"; readonly bytes: Uint8Array; readonly chunk: Chunk }
  | { readonly kind: "damage"; readonly reason: string }
);

/** The content of a backup, whatever the version of its format. The kinds come in this order. */
export type BackupRecord =
  | { readonly kind: "header"; readonly header: BackupHeader }
  | { readonly kind: "parts"; readonly parts: readonly ListedPart[] }
  | PartitionRecord
  | { readonly kind: "hosts"; readonly hosts: readonly HostDocument[] }
  /** `losses` is undefined if the store did not track them. */
  | { readonly kind: "end"; readonly losses: readonly Loss[] | undefined };

export function isSamePartition(a: Partition | undefined, b: Partition): boolean {
  return a !== undefined && a.hostId === b.hostId && a.blockStartMs === b.blockStartMs;
}
