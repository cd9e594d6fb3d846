/**
 * The definitions of a machine's CPU, memory, disk, network and load as PromQL, for the metric names of mon-agent, node_exporter,
 * windows_exporter, Telegraf and the OpenTelemetry Collector. A browser can load this module without the engine.
 *
 * @packageDocumentation
 */

export {
  type HostResourceOptions,
  type HostResourceQueries,
  hostResourceQueries,
} from "./resources/queries.ts";
