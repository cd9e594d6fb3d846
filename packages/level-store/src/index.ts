/**
 * An embedded store of metric samples: the `MetricStore` of `@mon/store` in a directory of one machine, with a journal
 * of group-committed, synced, checksummed records, segment files that are sorted by series, and a catalogue in LevelDB.
 *
 * @packageDocumentation
 */

export { formatVersion } from "./database/version.ts";
export type { DiskHealth } from "./disk-progress.ts";
export {
  LevelStore,
  type LevelStoreDeps,
} from "./level-store.ts";
export { defaults, type LevelStoreOptions, resolveOptions } from "./options.ts";
export type { LevelStoreStats } from "./stats.ts";
export type { LevelStoreLogger } from "./store-directory.ts";
export { ChunkMaker } from "./threads/chunk-maker.ts";
