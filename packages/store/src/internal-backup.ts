/**
 * What brokers and `monctl` need for incremental backups. It is not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */
export { decodeRecords, summaryOf } from "./backup/decode-records.ts";
export { encodeRecords } from "./backup/encode-records.ts";
export { type Excerpt, excerptRecords } from "./backup/excerpt.ts";
export { createIncrementalBackup, isPartIntact, readPartList } from "./backup/incremental.ts";
export type { ListedPart } from "./backup/part-list.ts";
export { readRecords } from "./backup/read-records.ts";
export { coveringReasons } from "./loss/loss-reasons.ts";
