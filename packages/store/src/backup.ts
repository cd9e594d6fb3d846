/**
 * Backup and restore for any `MetricStore`. A backup is verified while it is read. This module does no file I/O: it takes and
 * returns bytes as async iterables.
 *
 * A backup consists of a preamble ("MONBAK" and a version, 8 bytes) and frames. A frame has a type (1 byte), the payload length
 * (4 bytes, big-endian), the payload, and a CRC-32 (4 bytes) of these and of the previous checksum. The frames come in this
 * order: a header (JSON, which may carry named documents), the fragments partition by partition (compressed with zstd,
 * 256 KiB at a time; a partition's last frame has their count and the sum of their ids), the hosts (compressed JSON), and a
 * trailer (JSON) with all counts and a SHA-256 of everything before it.
 *
 * @packageDocumentation
 */
export { BackupError } from "./backup/backup-error.ts";
export type { Pieces } from "./backup/byte-source.ts";
export { type BackupSource, type CreateBackupOptions, createBackup } from "./backup/create-backup.ts";
export type { HostDocument } from "./backup/document.ts";
export { type BackupPart, readBackup, verifyBackup } from "./backup/read-backup.ts";
export {
  type RestoreBackupOptions,
  type RestoreResult,
  type RestoreTarget,
  restoreBackup,
} from "./backup/restore-backup.ts";
export type { BackupCounts, BackupHeader, BackupSummary } from "./backup/summary.ts";
