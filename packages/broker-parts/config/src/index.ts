/**
 * One schema for a program's configuration: its type, validation, defaults and documentation, and for each value
 * where it came from (flag > environment > YAML file > default).
 *
 * The package does no I/O: the caller passes in the file's text, the environment and the flags.
 */

export { assignmentsOf } from "./assignments.ts";
export type { AlertmanagerAuthConfig, AlertsConfig, BrokerConfig, RetentionRule } from "./broker/config.ts";
export { isGuarded } from "./broker/guarded.ts";
export type { HostCheckRule } from "./broker/host-check.ts";
export { unlimitedSamples } from "./broker/keys/limits.ts";
export { autoscalerOptionsOf, scalingOptionsOf } from "./broker/keys/scaling.ts";
export { brokerSchema } from "./broker/schema.ts";
export { changesBetween, valueAt } from "./changes.ts";
export { describeSchema, type KeyDescription } from "./describe.ts";
export { formatDuration } from "./duration.ts";
export { exampleConfig } from "./example.ts";
export { listFlags } from "./flag-layer.ts";
export { type ConfigInput, type LoadedConfig, loadConfig } from "./load.ts";
export { isLoopback } from "./loopback.ts";
export { printConfig } from "./print.ts";
export type { Setting } from "./setting.ts";
