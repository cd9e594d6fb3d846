/** Exports for the other packages of mon. They are not part of the API, and any minor release may change them. */

export { OwnAgent } from "./access/own-agent.ts";
export { AvailabilityPeers } from "./observe/availability-peers.ts";
export { addSampleMetric } from "./observe/protocol-metrics.ts";
export { ConnectionRefusals } from "./ports/connection-refusals.ts";
export { QueryActivityNode } from "./query-activity/query-activity-node.ts";
export { QueryLog } from "./query-activity/query-log.ts";
export { ReadReadiness } from "./read-readiness.ts";
export { FailedWrites } from "./rejections/failed-writes.ts";
export { RejectionFile } from "./rejections/rejection-file.ts";
export { addRejectionMetrics } from "./rejections/rejection-metrics.ts";
export { callOf, runQuery } from "./services/guarded-query.ts";
export { LoadShedder } from "./services/load-shedder.ts";
export { MemoryOutlook } from "./usage/memory-outlook.ts";
