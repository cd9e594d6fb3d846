/**
 * Keeps backup files in a directory or in S3-compatible storage.
 *
 * @packageDocumentation
 */
export { type BackupMembership, membershipOf, newestStates, readBackupHeader } from "./backup-origin.ts";
export type { BackupStorage, StoredFile, WriteOptions } from "./backup-storage.ts";
export { isS3Url, openBackupStorage } from "./location.ts";
export type { S3Options } from "./s3-bucket.ts";
export { parseScheduledName, type ScheduledFile, scheduledFiles, scheduledName } from "./scheduled-files.ts";
