/**
 * How the brokers of a cluster find hosts, and share the work of watching them.
 */

export { CheckRules } from "./check-rules.ts";
export { ClaimNode } from "./claims/claim-node.ts";
export { SiteLabels } from "./claims/site-labels.ts";
export { HostNode } from "./host-node.ts";
export { assertScanRanges } from "./scan-ranges.ts";
export { SenderHosts } from "./senders/sender-hosts.ts";
export { GroupNode } from "./targets/group-node.ts";
export { GroupTable } from "./targets/group-table.ts";
export { TargetNode } from "./targets/target-node.ts";
