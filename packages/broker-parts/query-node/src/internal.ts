/** Exports for the other packages of mon. They are not part of the API, and any minor release may change them. */

export { ApiError, type ApiErrorType } from "./api-error.ts";
export { PartNode } from "./parts/part-node.ts";
export { ended, timedOut } from "./queries/abort.ts";
export { reportingLosses } from "./queries/loss-reporting.ts";
export { QueryRunner, runnerOf } from "./queries/query-runner.ts";
export { evaluateRule } from "./queries/rule-query.ts";
export { type Attempt, type QueryCall, RunningQuery } from "./queries/running-query.ts";
export { withReachableShards } from "./series/reachable-shards.ts";
export { ReplicaReads } from "./series/replica-reads.ts";
export { openHostSeries } from "./series/stored-series.ts";
