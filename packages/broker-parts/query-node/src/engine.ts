/** The code that this package imports dynamically, because it needs the PromQL engine. */
export { evaluateTask } from "./queries/evaluate-task.ts";
export { instantSample } from "./queries/promql-tasks.ts";
export { HostSeriesSource, storedSeriesOf } from "./series/host-series-source.ts";
export { RuleSeriesSource } from "./series/rule-series-source.ts";
