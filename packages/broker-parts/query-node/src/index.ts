/**
 * Runs a broker's queries: admission, worker threads, the stored series as PromQL sees them, and the result cache.
 */

export { ApiError, type ApiErrorType } from "./api-error.ts";
export type { ChangesResponse } from "./changes/change-response.ts";
export type { Compared, CompareInput } from "./changes/compare-series.ts";
export type { Periods } from "./changes/profile.ts";
export { affordableSeries, outlineOf, sampledView, surveyOf } from "./changes/survey.ts";
export type { ChartSummary } from "./charts/evaluate-chart.ts";
export { withPercentiles } from "./charts/percentile-series.ts";
export { PartNode } from "./parts/part-node.ts";
export { ended, timedOut } from "./queries/abort.ts";
export { dispatcherOf, evaluateTask } from "./queries/evaluate-task.ts";
export { heapUseMax } from "./queries/heap-guard.ts";
export { reportingLosses } from "./queries/loss-reporting.ts";
export { QueryRunner, runnerOf } from "./queries/query-runner.ts";
export { evaluateRule, heldWhileMigrating } from "./queries/rule-query.ts";
export { type Attempt, type QueryCall, RunningQuery } from "./queries/running-query.ts";
export type { PromqlInput } from "./queries/task.ts";
export type { Task } from "./queries/tasks.ts";
export { WorkerServer } from "./queries/worker-server.ts";
export { lookUpRange } from "./results/known-range.ts";
export { ResultCache } from "./results/result-cache.ts";
export { HostSeriesSource, type StoredSeries, storedSeriesOf } from "./series/host-series-source.ts";
export { InstancePlaces } from "./series/instance-places.ts";
export { type LabelPart, matchersForValues, partitionByLabels } from "./series/label-partition.ts";
export { withReachableShards } from "./series/reachable-shards.ts";
export { ReplicaReads } from "./series/replica-reads.ts";
export { parseSelectors, SeriesSelection } from "./series/series-selection.ts";
export { openHostSeries, openRuleSeries, openSeries } from "./series/stored-series.ts";
