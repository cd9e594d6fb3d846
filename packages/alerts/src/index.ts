/**
 * Prometheus-compatible alerting and recording rules. The package parses rule files, evaluates rule groups against any
 * store of series, tracks alert states, and runs rule unit tests. It uses no clock and does no I/O.
 *
 * @packageDocumentation
 */
export { type Alert, fingerprintOf } from "./evaluate/alert.ts";
export { alertSeries, alertSeriesNames } from "./evaluate/alert-series.ts";
export { GroupEvaluator } from "./evaluate/group-evaluator.ts";
export { RemovedRules, type RemovedRulesDeps } from "./evaluate/removed-rules.ts";
export type { RuleEvaluatorDeps, RuleStatus } from "./evaluate/rule-evaluator.ts";
export { canProduce } from "./evaluate/rule-identity.ts";
export { queryVector, type RuleAnswer, type RuleSample, type RuleStore } from "./evaluate/rule-store.ts";
export {
  type AlertHistory,
  type AlertHistoryRequest,
  type AlertPeriod,
  readAlertHistory,
} from "./history/alert-history.ts";
export { MemoryRuleStore } from "./memory-rule-store.ts";
export { AlertFeed } from "./notify/alert-feed.ts";
export { alertListUrl, alertUrl } from "./notify/alert-url.ts";
export type { GroupingOptions, Notification } from "./notify/grouping.ts";
export { createSilencer, type Silence } from "./notify/silence.ts";
export {
  notificationText,
  type WebhookAlert,
  type WebhookMessage,
  webhookMessage,
} from "./notify/webhook-message.ts";
export { WebhookTemplate } from "./notify/webhook-template.ts";
export {
  type Firing,
  type ReplayedRule,
  type ReplayOptions,
  type ReplayProgress,
  replayRules,
  replayStepMs,
  replaySteps,
} from "./replay/replay-rules.ts";
export {
  type AlertExpectation,
  type InputSeries,
  parseRuleTestFile,
  type QueryExpectation,
  type RuleTest,
  type RuleTestFile,
} from "./rule-test/rule-test-file.ts";
export { type RuleTestFailure, runRuleTest } from "./rule-test/run-rule-test.ts";
export type { AlertingRule, NamedText, RecordingRule, Rule, RuleGroup } from "./rules/rule.ts";
export { parseRuleFile, type RuleFile } from "./rules/rule-file.ts";
export { type Threshold, type WatchedQuery, watchedQuery } from "./rules/watched-query.ts";
export type { Problem } from "./rules/yaml-file.ts";
export { starterRules } from "./starter-rules.ts";
export type { TemplateSettings } from "./template/alert-template.ts";
export { TemplateError } from "./template/template-error.ts";
