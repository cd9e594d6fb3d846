import { describe, expect, it } from "vitest";
import { parseRuleFile, parseRuleTestFile, type RuleTestFailure, runRuleTest } from "../src/index.ts";

const { groups } = parseRuleFile(`
groups:
  - name: b
    query_offset: 5m
    rules: [{ alert: Late, expr: vector(time()), annotations: { at: "{{ $value }} {{ now }}" } }]
  - name: a
    rules:
      - alert: Down
        expr: '{"service.up"} == 0'
        for: 1m
        labels: { team.name: web }
        annotations: { at: '{{ (now | toTime).Format "15:04" }}' }
`);

async function run(text: string): Promise<RuleTestFailure[]> {
  const file = parseRuleTestFile(text);
  expect(file.problems).toEqual([]);
  return await runRuleTest(file.tests[0]!, file, groups);
}

describe("a rule test of Prometheus 3", () => {
  it.each(["1700000000", "2023-11-14T22:13:20Z", '"2023-11-15T06:13:20+08:00"'])(
    "starts at %s",
    async (start) => {
      const test = `
tests:
  - start_timestamp: ${start}
    input_series: [{ series: '{"service.up", "service.name"="api"}', values: 1 0x10 }]
    alert_rule_test:
      - { alertname: Down, eval_time: 1m }
      - alertname: Down
        eval_time: 2m
        exp_alerts: [{ exp_labels: { service.name: api, team.name: web }, exp_annotations: { at: "22:15" } }]
    promql_expr_test: [{ expr: time(), eval_time: 1m, exp_samples: [{ value: 1700000060 }] }]
`;
      expect(await run(test)).toEqual([]);
    },
  );

  it("applies query_offset to a rule's query, but not to the time of its templates", async () => {
    const alerts = "[{ exp_annotations: { at: 60 360 } }]";
    expect(
      await run(`tests: [{ alert_rule_test: [{ alertname: Late, eval_time: 6m, exp_alerts: ${alerts} }] }]`),
    ).toEqual([]);
  });

  it("takes the interval of its series from evaluation_interval by default", async () => {
    const test = `
evaluation_interval: 10s
tests:
  - input_series: [{ series: x, values: 0+1_000x9 }]
    promql_expr_test: [{ expr: x, eval_time: 1m, exp_samples: [{ labels: x, value: 6000 }] }]
`;
    expect(await run(test)).toEqual([]);
  });

  it.each([
    ["true", 0.3, 0],
    ["yes", 0.3, 0],
    ["false", 0.3, 1],
    ["true", 0.299_999_999_999_999_93, 1],
  ])("with fuzzy_compare: %s compares 0.1 + 0.2 with %d", async (fuzzy, value, failures) => {
    const test = `{fuzzy_compare: ${fuzzy}, tests: [{promql_expr_test: [{expr: 0.1 + 0.2, exp_samples: [{value: ${value}}]}]}]}`;
    expect(await run(test)).toHaveLength(failures);
  });

  it("reports each invalid field", () => {
    const { problems } = parseRuleTestFile(`fuzzy_compare: maybe
tests:
  - start_timestamp: 2023-02-30T00:00:00Z
    input_series: [{ series: x, values: "{{schema:9 sum:1}}x3" }]
    promql_expr_test: [{ expr: x, exp_samples: [{ labels: x, histogram: "{{total:1}}" }] }]
`);
    expect(problems.map(({ line, message }) => `${line}: ${message}`)).toEqual([
      '1: expected true or false, got "maybe"',
      expect.stringContaining("3: expected a Unix timestamp"),
      expect.stringContaining("4: expected schema to be an integer from -4 to 8"),
      expect.stringContaining("5: a histogram has no field total"),
    ]);
  });
});

describe("rules on native histograms", () => {
  const rules = parseRuleFile(`
groups:
  - name: a
    rules:
      - { record: all, expr: sum(latency) }
      - alert: Busy
        expr: all and histogram_count(all) > 4
        annotations: { text: '{{ $value }} {{ $value.Count }} {{ (query "all" | first | value).Sum }}' }
`);

  it.each([
    ["[3 2]", []],
    ["[2 3]", ['{__name__="all"} {count:5, sum:7, (0.5,1]:3, (1,2]:2} with schema:0 z_bucket_w:0']],
  ])("record them, alert on them, and compare them with the buckets %s", async (buckets, got) => {
    const file = parseRuleTestFile(`
tests:
  - input_series:
      - { series: latency, values: "{{count:1 sum:1 buckets:[1]}}+{{count:2 sum:3 buckets:[1 1]}}x2 stale 8" }
    alert_rule_test:
      - { alertname: Busy, eval_time: 1m }
      - alertname: Busy
        eval_time: 2m
        exp_alerts: [{ exp_annotations: { text: "{count:5, sum:7, (0.5,1]:3, (1,2]:2} 5 7" } }]
    promql_expr_test:
      - { expr: all, eval_time: 2m, exp_samples: [{ labels: all, histogram: "{{count:5 sum:7 buckets:${buckets}}}" }] }
      - { expr: all, eval_time: 3m }
      - { expr: all, eval_time: 4m, exp_samples: [{ labels: all, value: 8 }] }
`);
    expect([...rules.problems, ...file.problems]).toEqual([]);
    const failures = await runRuleTest(file.tests[0]!, file, rules.groups);
    expect(failures.map((failure) => failure.got.join())).toEqual(got);
  });
});
