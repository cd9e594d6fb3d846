/**
 * Moves what a time series store has to another one while it is written to and read: dual writes, copy, verification,
 * switch. Works on any two stores of `@mon/store`; time comes in by hand.
 *
 * @packageDocumentation
 */
export type { Clock, Timer } from "@mon/base";
export { MigrationError, type MigrationErrorCode } from "./errors.ts";
export { Migration, type MigrationDeps, type MigrationOptions } from "./migration.ts";
export { type MigrationProgress, restingProgress } from "./progress.ts";
export type { MigrationJournal, MigrationOrder, MigrationRecord } from "./record.ts";
export { SwitchableStore, type SwitchableStoreOptions } from "./switchable-store.ts";
