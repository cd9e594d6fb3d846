/**
 * Runs a store in a broker: reconnection, cleaning, backups, migration, and draining of its queue.
 *
 * @packageDocumentation
 */

export type { BackupDocument, BackupState } from "./backups/backup-documents.ts";
export { type CreatedStore, createStore } from "./create-store.ts";
export { scrapeBytesMax } from "./host-memory.ts";
export { Migrations } from "./migrations.ts";
export { redisServersOptions } from "./redis-options.ts";
export { Retention } from "./retention.ts";
export { StoreNode } from "./store-node.ts";
