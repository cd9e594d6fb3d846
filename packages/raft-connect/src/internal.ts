/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */

export { defaults } from "./options.ts";
export { keepPinging } from "./ping.ts";
