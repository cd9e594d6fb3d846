/**
 * Reads the service discovery of a Prometheus configuration, without I/O. This subpath is for mon's own packages, and is not part of the API.
 *
 * @packageDocumentation
 */
export { type ConfiguredSource, readTargetSources } from "./targets/read-sources.ts";
export type { TargetSourceConfig } from "./targets/source-config.ts";
