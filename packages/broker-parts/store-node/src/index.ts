/**
 * Runs a store in a broker: reconnection, cleaning, backups, migration, and draining of its queue.
 */

export type { BackupDocument, BackupState } from "./backups/backup-documents.ts";
export { Canary } from "./canary/canary.ts";
export { checkRedis } from "./check-redis.ts";
export { type CreatedStore, createStore } from "./create-store.ts";
export { scrapeBytesMax } from "./host-memory.ts";
export { recordLossOffline } from "./losses/loss-file.ts";
export { LossNode } from "./losses/loss-node.ts";
export { sharedStoreLoss } from "./losses/shared-store-loss.ts";
export { Migrations } from "./migrations.ts";
export { redisServersOptions } from "./redis-options.ts";
export { Retention } from "./retention.ts";
export { checkRetentionRules } from "./retention-check.ts";
export { StoreNode } from "./store-node.ts";
