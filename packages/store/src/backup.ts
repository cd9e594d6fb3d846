/**
 * Backup and restore for any `MetricStore`. A backup is verified while it is read. This module does no file I/O: it takes and
 * returns bytes as async iterables.
 *
 * A backup is a sequence of compressed frames with chained checksums. `docs/formats/backups.md` in the repository specifies it.
 *
 * @packageDocumentation
 */

export { BackupError } from "./backup/backup-error.ts";
export type { Pieces } from "./backup/byte-source.ts";
export { type BackupSource, type CreateBackupOptions, createBackup } from "./backup/create-backup.ts";
export { verifyBackup } from "./backup/read-backup.ts";
export type { ReadBackupOptions } from "./backup/read-records.ts";
export {
  type RestoreBackupOptions,
  type RestoreResult,
  type RestoreTarget,
  restoreBackup,
} from "./backup/restore-backup.ts";
export type { BackupCounts, BackupSummary } from "./backup/summary.ts";
