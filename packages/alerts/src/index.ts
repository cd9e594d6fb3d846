/**
 * Prometheus-compatible alerting and recording rules. The package parses rule files, evaluates rule groups against any
 * store of series, tracks alert states, and runs rule unit tests. It uses no clock and does no I/O.
 *
 * @packageDocumentation
 */

export type { Alert } from "./evaluate/alert.ts";
export { GroupEvaluator } from "./evaluate/group-evaluator.ts";
export { RemovedRules } from "./evaluate/removed-rules.ts";
export type { RuleEvaluatorDeps, RuleStatus } from "./evaluate/rule-evaluator.ts";
export type { RuleAnswer, RuleSample, RuleStore } from "./evaluate/rule-store.ts";
export { MemoryRuleStore } from "./memory-rule-store.ts";
export type { WebhookMessage } from "./notify/webhook-message.ts";
export { WebhookTemplate } from "./notify/webhook-template.ts";
export { parseRuleTestFile, type RuleTest, type RuleTestFile } from "./rule-test/rule-test-file.ts";
export { type RuleTestFailure, runRuleTest } from "./rule-test/run-rule-test.ts";
export type { AlertingRule, RecordingRule, Rule, RuleGroup } from "./rules/rule.ts";
export { parseRuleFile, type RuleFile } from "./rules/rule-file.ts";
export type { Problem } from "./rules/yaml-file.ts";
export type { TemplateSettings } from "./template/alert-template.ts";
export { TemplateError } from "./template/template-error.ts";
