/**
 * Sources of targets with the `__meta_*` labels of Prometheus: files, HTTP, DNS, Consul, Kubernetes, Docker and Swarm. Run them with
 * the `TargetDiscovery` of `@mon/hostmgr/targets`.
 *
 * @packageDocumentation
 */

export { createTargetSource, type TargetSourceOptions } from "./targets/create-source.ts";
export type { TargetSourceConfig } from "./targets/source-config.ts";
