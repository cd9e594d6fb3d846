/**
 * Migrates a time series store to another while it serves writes and reads: dual writes, copy, verification and switch. It works
 * with any two stores of `@mon/store`. The caller supplies the clock.
 */

export { MigrationError } from "./errors.ts";
export { Migration } from "./migration.ts";
export { type MigrationProgress, restingProgress } from "./progress.ts";
export type { MigrationJournal, MigrationOrder, MigrationRecord } from "./record.ts";
export { SwitchableStore } from "./switchable-store.ts";
