/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { DirectoryLock } from "./directory-lock.ts";
export { levelFiles } from "./level-files.ts";
export { rootOf } from "./root-error.ts";
