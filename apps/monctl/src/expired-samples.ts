import { removalsOf } from "@mon/backup-storage";
import type { BackupSummary } from "@mon/store/backup";
import type { BackupHeader, Excerpt } from "@mon/store/internal";

/** The samples of an older backup that the newer ones may lack because they had expired. */
export interface ExpiredSamples extends Excerpt {
  /** Whether the excerpt has all deletes since the older backup. Otherwise it may have deleted samples. */
  readonly areDeletesKnown: boolean;
}

/** Samples also expire while a backup is being made. Restoring some that it has changes nothing. */
const backupMsMax = 86_400_000;

/**
 * Compares a backup with the newer ones that replace it.
 *
 * @param newer - at least one; the record of the first is used
 */
export function expiredSamplesOf(
  older: BackupHeader,
  newer: readonly Pick<BackupSummary, "header" | "startMs">[],
): ExpiredSamples {
  const removals = removalsOf(newer[0]!.header);
  const cutoffMs = (removals?.expiredBeforeMs ?? Number.POSITIVE_INFINITY) + backupMsMax;
  const deletes = removals?.deletes.filter(({ atMs }) => atMs >= older.createdAtMs) ?? [];
  if (removals !== undefined && removals.deletesSinceMs <= older.createdAtMs)
    return { beforeMs: cutoffMs, deletes, areDeletesKnown: true };
  const oldestMs = Math.min(...newer.map(({ header, startMs }) => startMs ?? header.createdAtMs));
  return { beforeMs: Math.min(cutoffMs, oldestMs), deletes, areDeletesKnown: false };
}
