import { parseNumber } from "@mon/promql/internal";
import fc from "fast-check";
import { stringify } from "yaml";
import { parseRuleFile, parseRuleTestFile, runRuleTest } from "../../src/index.ts";
import { parseMetric } from "../../src/rule-test/series-notation.ts";

const queries = fc.constantFrom(
  "load > 5",
  'load{host="a"} > 3',
  "load > 8 unless on (host) off == 1",
  "sum by (host) (load) >= 7",
  'absent(load{host="b"})',
  "load offset 2m < 4",
  "off",
  "recorded > 6",
  "vector(time() % 600) > 299",
  "count(load) < 3",
);
const durations = fc.constantFrom("0s", "30s", "1m", "90s", "2m", "5m");
const annotations = fc.constantFrom(
  "{{ $labels.host }} is at {{ $value }}",
  "{{ $value | humanize }} {{ if gt $value 6.0 }}much{{ else }}little{{ end }}",
  '{{ range query "load" | sortByLabel "host" }}{{ .Labels.host }}={{ .Value | printf "%.1f" }} {{ end }}',
  '{{ with query "off" }}{{ . | first | value }}{{ end }}{{ $externalLabels.site }}',
  "{{ humanizeDuration $value }}, {{ humanizePercentage $value }}, {{ humanize1024 $value }}",
  "plain",
);

const rule = fc.record({
  alert: fc.constantFrom("First", "Second", "Third"),
  expr: queries,
  for: durations,
  keep_firing_for: durations,
  labels: fc.constantFrom(
    {},
    { severity: "page" },
    { size: "{{ if lt $value 5.0 }}small{{ else }}large{{ end }}", host: "x{{ $labels.host }}" },
  ),
  annotations: annotations.map((text) => ({ text })),
});

const value = fc.oneof(
  { weight: 8, arbitrary: fc.integer({ min: 0, max: 10 }).map(String) },
  {
    weight: 2,
    arbitrary: fc.constantFrom("_", "_x7", "stale", "4.25", "0+3x4", "9x3", "12345678", "1e-7", "-Inf"),
  },
);
const values = fc.array(value, { minLength: 1, maxLength: 30 }).map((items) => ["_", ...items].join(" "));

const input = fc.record({
  rules: fc.uniqueArray(rule, { minLength: 1, selector: ({ alert }) => alert }),
  recorded: queries.filter((query) => !query.includes("recorded")),
  // No sample is exactly five minutes old when rules are evaluated: Prometheus 2 still sees such a one, Prometheus 3 and we do not.
  interval: fc.constantFrom("59s", "61s"),
  evaluationInterval: fc.constantFrom("30s", "1m", "50s"),
  series: fc.tuple(values, values, values),
  minutes: fc.uniqueArray(fc.integer({ min: 0, max: 25 }), { minLength: 3, maxLength: 6 }),
});

/** A rule file, and a test for it that expects mon's results. */
export interface RandomRuleTest {
  readonly rules: string;
  /** @param ruleFile - the name of the file with the rules */
  readonly test: (ruleFile: string) => string;
}

/** Generates tests of random rules on random series. An undefined `seed` gives different tests each time. */
export async function randomRuleTests(count: number, seed: number | undefined): Promise<RandomRuleTest[]> {
  const tests: RandomRuleTest[] = [];
  for (const drawn of fc.sample(input, { numRuns: count, ...(seed !== undefined && { seed }) })) {
    const rules = stringify({
      groups: [
        {
          name: "a",
          rules: [{ record: "recorded", expr: drawn.recorded, labels: { by: "rule" } }, ...drawn.rules],
        },
      ],
    });
    const names = [...new Set(drawn.rules.map(({ alert }) => alert))];
    const [a, b, off] = drawn.series;
    const test = {
      interval: drawn.interval,
      external_labels: { site: "here" },
      input_series: [
        { series: 'load{host="a"}', values: a },
        { series: 'load{host="b",dev="x"}', values: b },
        { series: 'off{host="a"}', values: off },
      ],
      alert_rule_test: drawn.minutes.flatMap((minute) =>
        names.map((alertname) => ({ eval_time: `${minute}m`, alertname, exp_alerts: [] as unknown[] })),
      ),
      promql_expr_test: drawn.minutes.flatMap((minute) =>
        ["ALERTS", "ALERTS_FOR_STATE", "recorded"].map((expr) => ({
          expr,
          eval_time: `${minute}m`,
          exp_samples: [] as unknown[],
        })),
      ),
    };
    const textOf = (ruleFile: string): string =>
      stringify({ rule_files: [ruleFile], evaluation_interval: drawn.evaluationInterval, tests: [test] });
    // The test has no expected alerts or samples yet, so its failures list all of mon's results.
    const file = parseRuleTestFile(textOf("rules.yml"));
    const failures = await runRuleTest(file.tests[0]!, file, parseRuleFile(rules).groups);
    // If two rules produce the same alert, both promtool and mon stop evaluating, so the case is skipped.
    if (failures.some(({ expected }) => expected === undefined)) continue;
    for (const { subject, atMs, got } of failures) {
      const time = `${atMs / 60_000}m`;
      const alerts = test.alert_rule_test.find(
        ({ alertname, eval_time }) => alertname === subject && eval_time === time,
      );
      const samples = test.promql_expr_test.find(
        ({ expr, eval_time }) => expr === subject && eval_time === time,
      );
      for (const text of got) {
        if (alerts === undefined) {
          const [, labels, sample] = /^(.*) (\S+)$/.exec(text)!;
          samples!.exp_samples.push({ labels, value: parseNumber(sample!) });
          continue;
        }
        const [labels, annotated] = text.slice("labels ".length).split(", annotations ");
        alerts.exp_alerts.push({
          exp_labels: Object.fromEntries(parseMetric(labels!)),
          exp_annotations: JSON.parse(annotated!),
        });
      }
    }
    tests.push({ rules, test: textOf });
  }
  return tests;
}
