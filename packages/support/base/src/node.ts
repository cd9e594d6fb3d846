/**
 * The building blocks that use Node.js's clock, timers and file system. Core packages may not import them.
 *
 * @packageDocumentation
 */
export { syncDirectory, syncDirectorySync } from "./node/sync-directory.ts";
export { type SystemClock, steadyClock, systemClock } from "./node/system-clock.ts";
