import { fragmentsOfColumns } from "../fragment/column-fragments.ts";
import type { Fragment } from "../fragment/fragment.ts";
import type { Partition } from "../store.ts";
import { batchesOf } from "./batches.ts";
import type { Pieces } from "./byte-source.ts";
import { summaryOf } from "./decode-records.ts";
import type { HostDocument } from "./document.ts";
import { type ReadBackupOptions, readRecords } from "./read-records.ts";
import type { BackupHeader, BackupSummary } from "./summary.ts";

/** A part of a backup. */
export type BackupPart =
  | { readonly kind: "header"; readonly header: BackupHeader }
  /** Distinct fragments of one partition. Their bytes are views of a buffer that the reader does not reuse. */
  | { readonly kind: "fragments"; readonly partition: Partition; readonly fragments: readonly Fragment[] }
  | { readonly kind: "hosts"; readonly hosts: readonly HostDocument[] };

/**
 * Reads and verifies a backup. It yields nothing from a frame with a wrong checksum, and finishes only at a trailer that
 * matches the preceding frames. It holds one frame in memory. Chunks are yielded as one fragment for each timestamp.
 *
 * @param pieces - the bytes of the backup, in pieces of any size; closed when the reading ends early
 * @throws {BackupError} if the input is not a backup, or is truncated or damaged
 */
export async function* readBackup(
  pieces: Pieces,
  options: ReadBackupOptions = {},
): AsyncGenerator<BackupPart, BackupSummary, void> {
  let summary: BackupSummary | undefined;
  for await (const record of readRecords(pieces, options)) {
    if (record.kind === "end") summary = record.summary;
    else if (record.kind === "chunk") {
      const { partition, chunk } = record;
      for (const fragments of batchesOf(fragmentsOfColumns(partition.hostId, [...chunk.columns()])))
        yield { kind: "fragments", partition, fragments };
    } else if (record.kind !== "damage" && record.kind !== "parts") yield record;
  }
  return summary!;
}

/** Reads a backup to its end, and checks all its checksums. @throws {BackupError} as `readBackup` does */
export function verifyBackup(pieces: Pieces, options: ReadBackupOptions = {}): Promise<BackupSummary> {
  return summaryOf(readRecords(pieces, options));
}
