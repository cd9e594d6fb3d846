/**
 * Migrates a time series store to another while it serves writes and reads: dual writes, copy, verification and switch. It works
 * with any two stores of `@mon/store`. The caller supplies the clock.
 *
 * @packageDocumentation
 */
export { MigrationError, type MigrationErrorCode } from "./errors.ts";
export { Migration, type MigrationDeps, type MigrationOptions } from "./migration.ts";
export { type MigrationProgress, restingProgress } from "./progress.ts";
export type { MigrationJournal, MigrationOrder, MigrationRecord } from "./record.ts";
export { SwitchableStore, type SwitchableStoreOptions } from "./switchable-store.ts";
