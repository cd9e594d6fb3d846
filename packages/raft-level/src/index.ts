/**
 * Disk storage for `@mon/raft`. The log, hard state and identity are in LevelDB, and snapshots are in files. Corruption is
 * reported as a `RaftError` and never repaired silently.
 *
 * @packageDocumentation
 */

export { FileSnapshotStore } from "./file-snapshot-store.ts";
export { LevelLogStore, type LogStats } from "./level-log-store.ts";
export { LevelStableStore } from "./level-stable-store.ts";
export { LevelStorage, type LevelStorageDeps, type StorageSummary } from "./level-storage.ts";
export type { LevelStorageOptions } from "./options.ts";
