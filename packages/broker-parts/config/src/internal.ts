/**
 * Exports for mon's other packages. They are not part of the API, and may change in any minor release.
 *
 * @packageDocumentation
 */
export { unlimitedSamples } from "./broker/keys/limits.ts";
export { valueAt } from "./changes.ts";
