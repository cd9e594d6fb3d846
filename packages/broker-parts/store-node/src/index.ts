/**
 * A store in a running broker: opened again after failures, cleaned, backed up, moved, its queue drained.
 *
 * @packageDocumentation
 */

export type { BackupDocument } from "./backup-documents.ts";
export { type CreatedStore, createStore } from "./create-store.ts";
export { scrapeBytesMax } from "./host-memory.ts";
export { Migrations } from "./migrations.ts";
export { redisServersOptions } from "./redis-options.ts";
export { Retention } from "./retention.ts";
export { StoreNode } from "./store-node.ts";
