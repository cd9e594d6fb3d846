/**
 * Keeps backup files in a directory or in S3-compatible storage.
 */

export {
  type BackupMembership,
  membershipOf,
  newestStates,
  readBackupHeader,
  ringIdOf,
} from "./backup-origin.ts";
export {
  type BackupRemovals,
  type RecordedDelete,
  type RecordedRetention,
  removalsOf,
} from "./backup-removals.ts";
export type { BackupStorage, WriteOptions } from "./backup-storage.ts";
export { isS3Url, openBackupStorage } from "./location.ts";
export { parseScheduledName, type ScheduledFile, scheduledFiles, scheduledName } from "./scheduled-files.ts";
