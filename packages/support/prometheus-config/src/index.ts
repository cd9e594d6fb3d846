/**
 * Reads Prometheus's configuration file, and derives scrape targets and Alertmanagers from it.
 */

export { type AlertmanagerSet, alertmanagerUrl } from "./alerting-config.ts";
export {
  loadPrometheusConfig,
  type PrometheusConfig,
  type ReadOptions,
  readPrometheusConfig,
} from "./config.ts";
export { matchingFiles, missingFileWarnings, parseConfigFile } from "./files.ts";
export { type Job, jobTarget, staticTargets } from "./job.ts";
export { isOpenMetrics } from "./protocols.ts";
export { type LabelSet, type RelabelRule, relabel, setLabel, sortedLabels } from "./relabel.ts";
export { SourceSet, type SourceSetDeps } from "./source-set.ts";
export {
  assertDistinct,
  distinctTargets,
  labelsKey,
  type ScrapeLimits,
  type Target,
  targetOf,
} from "./target.ts";
export { discoveredLabels } from "./target-origins.ts";
