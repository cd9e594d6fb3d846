/**
 * How the brokers of a cluster find hosts, and share the work of watching them.
 *
 * @packageDocumentation
 */
export { CheckRules } from "./check-rules.ts";
export { HostNode } from "./host-node.ts";
export { assertScanRanges } from "./scan-ranges.ts";
