/**
 * Service discovery as Prometheus defines it: a source reports groups of labelled targets, and a {@link TargetDiscovery} keeps them.
 * `@mon/hostmgr-node/targets` has the sources.
 *
 * @packageDocumentation
 */

export { type PollingOptions, pollingSource } from "./targets/polling-source.ts";
export {
  type DiscoveryStatus,
  TargetDiscovery,
  type TargetDiscoveryOptions,
} from "./targets/target-discovery.ts";
export type { TargetGroup, TargetSink, TargetSource } from "./targets/target-source.ts";
