/**
 * An embedded store of metric samples: the `MetricStore` of `@mon/store` in a directory of one machine, with a journal
 * of group-committed, synced, checksummed records, segment files that are sorted by series, and a catalogue in LevelDB.
 *
 * @packageDocumentation
 */

export type { LevelStoreLogger, LevelStoreOptions, LevelStoreStats } from "@mon/store-engine/internal";
export { ChunkMaker } from "@mon/store-engine/internal";
export { LevelStore, type LevelStoreDeps } from "./level-store.ts";
