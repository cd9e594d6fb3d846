/** The code that this package imports dynamically, because it needs the PromQL engine. */

export { evaluateShare } from "./parts/evaluate-share.ts";
export { callOf, requestOf, responsesOf, seriesOf } from "./parts/part-messages.ts";
export { instantSample } from "./queries/evaluate-promql.ts";
export { evaluateTask } from "./queries/evaluate-task.ts";
export { resultBytes } from "./queries/task.ts";
export { storedSeriesOf } from "./series/host-series-source.ts";
export { RuleSeriesSource } from "./series/rule-series-source.ts";
