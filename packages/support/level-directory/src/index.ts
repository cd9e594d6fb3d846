/**
 * The directory of a LevelDB: a lock that is held before the database is opened, its files for `@mon/leveldb-check`, and the
 * code of an error's innermost cause.
 *
 * @packageDocumentation
 */

export { DirectoryLock } from "./directory-lock.ts";
export { levelFiles } from "./level-files.ts";
export { type RootError, rootOf } from "./root-error.ts";
