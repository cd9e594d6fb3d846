/** The internal exports that load the PromQL engine, without which a broker starts faster. They are not part of the API. */

export type { ChangesResponse } from "./changes/change-response.ts";
export type { Periods } from "./changes/profile.ts";
export { affordableSeries, sampledView, surveyOf } from "./changes/survey.ts";
export type { ChartSummary } from "./charts/evaluate-chart.ts";
export { withPercentiles } from "./charts/percentile-series.ts";
export { dispatcherOf, evaluateTask } from "./queries/evaluate-task.ts";
export type { PromqlInput } from "./queries/task.ts";
export type { Task } from "./queries/tasks.ts";
export { WorkerServer } from "./queries/worker-server.ts";
export { lookUpRange } from "./results/known-range.ts";
export { HostSeriesSource, storedSeriesOf } from "./series/host-series-source.ts";
export { InstancePlaces } from "./series/instance-places.ts";
export { matchersForValues, partitionByLabels } from "./series/label-partition.ts";
export { parseSelectors, SeriesSelection } from "./series/series-selection.ts";
