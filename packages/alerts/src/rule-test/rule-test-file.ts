import { Labels } from "@mon/promql";
import { parseHistogram } from "@mon/promql/internal";
import type { Alert } from "../evaluate/alert.ts";
import { type Field, type Problem, YamlFile } from "../rules/yaml-file.ts";
import { Time } from "../template/time.ts";
import { type InputValues, parseMetric, parseValues } from "./series-notation.ts";

/** An input series of a test. Its values are one test interval apart, starting at time 0. */
export interface InputSeries extends InputValues {
  readonly labels: Labels;
}

/** The alerts with a given name that are expected to be firing at a time. */
export interface AlertExpectation {
  readonly atMs: number;
  readonly name: string;
  readonly alerts: readonly Pick<Alert, "annotations" | "labels">[];
}

/** The expected result of a query at a time. */
export interface QueryExpectation {
  readonly atMs: number;
  readonly query: string;
  readonly samples: readonly { readonly labels: Labels; readonly value: number }[];
}

export interface RuleTest {
  /** The one-based line at which the test starts in its file. */
  readonly line: number;
  /** Empty for one without a name. */
  readonly name: string;
  readonly intervalMs: number;
  /** The timestamp of the first sample, from which the times of expectations count. Default 0. */
  readonly startMs?: number;
  readonly series: readonly InputSeries[];
  readonly alerts: readonly AlertExpectation[];
  readonly queries: readonly QueryExpectation[];
  readonly externalLabels: Labels;
  readonly externalUrl: string;
}

/** A file of tests in promtool's format. */
export interface RuleTestFile {
  /** Paths or glob patterns of the rule files, relative to this file. */
  readonly ruleFiles: readonly string[];
  readonly evaluationIntervalMs: number;
  /** Names of rule groups, in the order in which they are evaluated. */
  readonly groupOrder: readonly string[];
  /** Whether values that differ only in their last bit count as equal. Default false. */
  readonly fuzzyCompare?: boolean;
  readonly tests: readonly RuleTest[];
  /** The problems found, in file order. If there are any, the tests must not be run. */
  readonly problems: readonly Problem[];
}

const minuteMs = 60_000;

const testFields = [
  "name",
  "interval",
  "start_timestamp",
  "input_series",
  "alert_rule_test",
  "promql_expr_test",
  "external_labels",
  "external_url",
] as const;

/**
 * Reads a file of tests as `promtool test rules` does.
 *
 * @see https://prometheus.io/docs/prometheus/latest/configuration/unit_testing_rules/
 */
export function parseRuleTestFile(text: string): RuleTestFile {
  const file = new YamlFile(text);
  const names = ["rule_files", "evaluation_interval", "group_eval_order", "fuzzy_compare", "tests"] as const;
  const fields = file.fields(file.root, names, "a test file");
  const groupOrder = file.list(fields.group_eval_order).map((name) => file.text(name));
  const repeated = groupOrder.find((name, i) => groupOrder.indexOf(name) < i);
  if (repeated !== undefined)
    file.report(fields.group_eval_order, `group name repeated in evaluation order: ${repeated}`);
  const evaluationIntervalMs = file.durationMs(fields.evaluation_interval) || minuteMs;
  return {
    ruleFiles: file.list(fields.rule_files).map((path) => file.text(path)),
    evaluationIntervalMs,
    groupOrder,
    fuzzyCompare: file.boolean(fields.fuzzy_compare),
    tests: file.list(fields.tests).map((test) => testOf(file, test, evaluationIntervalMs)),
    problems: file.problems,
  };
}

function testOf(file: YamlFile, item: Field, evaluationIntervalMs: number): RuleTest {
  const fields = file.fields(item, testFields, "a test");
  return {
    line: file.lineOf(item),
    name: file.text(fields.name),
    intervalMs: file.durationMs(fields.interval) || evaluationIntervalMs,
    startMs: file.isNull(fields.start_timestamp)
      ? 0
      : (read(file, fields.start_timestamp, parseTimestamp) ?? 0),
    series: file.list(fields.input_series).map((one) => {
      const { series, values } = file.fields(one, ["series", "values"], "a series");
      if (file.text(series) === "") file.report(one, "field 'series' must be set in input_series");
      return {
        labels: read(file, series, parseMetric) ?? Labels.empty,
        ...(read(file, values, parseValues) ?? { values: [] }),
      };
    }),
    alerts: file.list(fields.alert_rule_test).map((one) => alertExpectationOf(file, one)),
    queries: file.list(fields.promql_expr_test).map((one) => queryExpectationOf(file, one)),
    externalLabels: labelsOf(file, fields.external_labels),
    externalUrl: file.text(fields.external_url),
  };
}

function alertExpectationOf(file: YamlFile, item: Field): AlertExpectation {
  const fields = file.fields(item, ["eval_time", "alertname", "exp_alerts"], "a test of alerts");
  const name = file.text(fields.alertname);
  if (name === "") file.report(item, "an item under alert_rule_test misses required attribute alertname");
  const alerts = file.list(fields.exp_alerts).map((alert) => {
    const expected = file.fields(alert, ["exp_labels", "exp_annotations"], "an alert");
    return {
      labels: labelsOf(file, expected.exp_labels).with("alertname", name),
      annotations: new Map(textsOf(file, expected.exp_annotations)),
    };
  });
  return { atMs: file.durationMs(fields.eval_time) ?? 0, name, alerts };
}

function queryExpectationOf(file: YamlFile, item: Field): QueryExpectation {
  const fields = file.fields(item, ["expr", "eval_time", "exp_samples"], "a test of a query");
  return {
    atMs: file.durationMs(fields.eval_time) ?? 0,
    query: file.text(fields.expr),
    samples: file.list(fields.exp_samples).map((one) => {
      const { labels, value, histogram } = file.fields(one, ["labels", "value", "histogram"], "a sample");
      const sample = { labels: read(file, labels, parseMetric) ?? Labels.empty, value: file.number(value) };
      return file.text(histogram) === ""
        ? sample
        : { ...sample, value: Number.NaN, histogram: read(file, histogram, parseHistogram) };
    }),
  };
}

function parseTimestamp(text: string): number {
  const timestampMs = /^[+-]?\d+(?:\.\d*)?(?:e[+-]?\d+)?$/i.test(text)
    ? Math.floor(Number(text) * 1_000)
    : Time.parse(text)?.unixMs;
  if (Number.isSafeInteger(timestampMs)) return timestampMs!;
  throw new SyntaxError(
    `expected a Unix timestamp in seconds or a time such as 2025-01-02T15:04:05Z, got "${text}"`,
  );
}

function labelsOf(file: YamlFile, field: Field): Labels {
  return Labels.from(textsOf(file, field));
}

function textsOf(file: YamlFile, field: Field): [string, string][] {
  return file.members(field).map(({ name, value }) => [name, file.text(value)]);
}

function read<Value>(file: YamlFile, field: Field, parse: (text: string) => Value): Value | undefined {
  try {
    return parse(file.text(field));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    file.report(field, error.message);
    return undefined;
  }
}
