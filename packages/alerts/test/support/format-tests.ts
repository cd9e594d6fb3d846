import { Labels } from "@mon/promql";
import { stringify } from "yaml";
import { AlertTemplate } from "../../src/template/alert-template.ts";

const layouts = [
  "2006-01-02 15:04:05",
  "Mon Jan _2 3:4:5PM pm MST 06",
  "Monday January 2 1 002 __2 _2006 03",
  "05.000 05.999999 05,00 Z07:00 Z0700 -07 -0700 -07:00:00 -070000",
  "Janet Month 2006年01月02日 1.05 .00012",
];

const timeMethods =
  "String Unix UnixMilli UnixMicro UnixNano Year Month Day Weekday YearDay Hour Minute Second Nanosecond UTC Location IsZero IsDST Month.String";
const durationMethods = "String Hours Minutes Seconds Milliseconds Microseconds Nanoseconds Abs";
const numbers = [
  "0",
  "1",
  "-1.5",
  "0.000123",
  "999.99",
  "1024",
  "1234567.891",
  "1e30",
  "-90061.5",
  "`1e3`",
  "`-Inf`",
  "`NaN`",
];
const formats = "%v %s %d %5.2f %-8.3e| %+g %08.2f %G %q %x %#x %T %t %5s %.2s %05d %+v %.3d %c %U %b";

/** Actions that both mon and promtool 2.42 can execute. */
const actions: readonly string[] = [
  ...layouts.flatMap((layout) => ["$value", "1041.5"].map((time) => `(toTime ${time}).Format "${layout}"`)),
  ...timeMethods.split(" ").map((method) => `(toTime $value).${method}`),
  ...durationMethods.split(" ").map((method) => `((toTime 1699990000).Sub (toTime $value).UTC).${method}`),
  ...["0", "0.001", "1.5", "60", "3600", "90061.25"].map((time) => `(toTime ${time}).Sub (toTime 0).UTC`),
  ...["Add 28800e9", "Add -1", "AddDate 1 3 20", "Truncate 3600000000000", "Round 60e9"].map(
    (call) => `(toTime $value).${call}`,
  ),
  ...["Before", "After", "Equal"].map((method) => `(toTime 1).${method} (toTime 2).UTC`),
  "((toTime 100).Sub (toTime 0).UTC).Round 60e9",
  "((toTime 0).Sub (toTime 100).UTC).Truncate 60e9",
  '"2006" | (toTime `0`).Format',
  'printf "%d %02d %s %v" (toTime 0).Weekday (toTime 0).Month (toTime 0).Month (toTime -1.5)',
  "eq (toTime $value).Month 11",
  ...["humanize", "humanize1024", "humanizePercentage"].flatMap((name) =>
    numbers.map((one) => `${name} ${one}`),
  ),
  ...numbers
    .filter((one) => one !== "1e30")
    .flatMap((one) => [`humanizeDuration ${one}`, `humanizeTimestamp ${one}`]),
  ...formats
    .split(" ")
    .flatMap((format) =>
      ["`aü\\`", "2.5", "true", "$labels"]
        .filter(() => !/[xb]/.test(format))
        .map((one) => `printf "${format}" ${one}`),
    ),
  ...formats
    .replace(/%q |%\+g %08.2f /g, "")
    .split(" ")
    .map((format) => `printf "${format}" 65`),
  'printf "%[2]s %[1]s %s|%*d|%q|%x|%v" "a" "b" 4 2',
  'printf "%*d|%.*f|%q|%X|%v|%d" -4 2 1 2.55 "\\a\\n\\x01\\u00a0" "ü" nil',
  'printf "%d" 1 2',
  "print 1 2 `a` 3 nil",
  "0b101 | print 0o17 017 0x1f 'a'",
  ...["$1x", `$\{1}x`, `$n|$\{n}|$2|$9`, "$$1 $ \\\\1", "[$0]"].map(
    (to) => `reReplaceAll "(?P<n>a)(z)?" "${to}" "banana"`,
  ),
  'reReplaceAll "a*" "-" "baaücaa😀"',
  ...["html", "js", "urlquery", "toUpper", "toLower", "graphLink", "tableLink", "safeHtml", "len"].map(
    (name) => `${name} "Straße <a href='x'>&=\\"\\\\ ~*!\\n ΟΔΟΣ"`,
  ),
  ...[
    "a.b:80",
    "a.b",
    "10.0.0.1",
    "1.2",
    "[::1]:80",
    "::1",
    "::ffff:10.0.0.1",
    "a.b:c:d",
    ":80",
    "a.b:",
  ].flatMap((address) => [`stripPort "${address}"`, `stripDomain "${address}"`]),
  ...["0", "1h30m", "1y1ms"].map((duration) => `parseDuration "${duration}"`),
  'query "x" | first | label "job"',
  'query "x" | sortByLabel "job" | first | strvalue',
  "args 1 `a` 2.5",
  "slice `abcd` 1 3",
  "index $labels `job`",
];

/** Returns a rule with one annotation for each action, and a test that expects mon's rendering of each. */
export async function templateTest(ruleFile: string): Promise<{ rules: string; test: string }> {
  const labels = Labels.from([
    ["__name__", "x"],
    ["job", "node"],
  ]);
  const data = {
    labels,
    value: 1_700_000_000.125,
    externalLabels: Labels.empty,
    externalUrl: "",
    nowMs: 0,
  };
  const rules: object[] = [];
  const expectations: object[] = [];
  for (const action of actions) {
    const template = `{{ ${action} }}`;
    const text = await new AlertTemplate(template).expand(data, async () => [data]);
    rules.push({ alert: action, expr: "x", annotations: { text: template } });
    expectations.push({
      alertname: action,
      exp_alerts: [{ exp_labels: { job: "node" }, exp_annotations: { text } }],
    });
  }
  const test = {
    interval: "1m",
    input_series: [{ series: 'x{job="node"}', values: String(data.value) }],
    alert_rule_test: expectations,
  };
  return {
    rules: stringify({ groups: [{ name: "a", rules }] }),
    test: stringify({ rule_files: [ruleFile], tests: [test] }),
  };
}

/** Returns test files that differ in one detail of the format each. Some pass and some fail. */
export function formatTests(ruleFile: string): { rules: string; tests: string[] } {
  const test = (series: string, query: string, samples: string, interval = "1m"): string =>
    `rule_files: [${ruleFile}]
tests:
- interval: ${interval}
  input_series: [${series}]
  promql_expr_test:
  - {${query}, exp_samples: [${samples}]}
`;
  const sum = (values: string, value: string): string =>
    test(
      `{series: x, values: '${values}'}`,
      "expr: 'sum_over_time(x[1h]) + 1000 * count_over_time(x[1h])', eval_time: 20m",
      `{labels: '{}', value: ${value}}`,
    );
  const x = "{series: x, values: 0+1x20}";
  return {
    rules: "groups: [{name: a, rules: [{record: y, expr: x}]}]",
    tests: [
      sum("0x10", "11000"),
      sum("0x10", "1016"),
      sum("1+0x10", "11011"),
      sum("0+0x3 -0x1", "6000"),
      sum("0x0 00x1", "3000"),
      sum("0xa", "1010"),
      sum("010 1e1x1 .5 2.", "5030.5"),
      sum("1-1x2 _x3 _ stale +2", "4002"),
      sum("1+1", "1001"),
      sum("1,2", "2003"),
      sum("1", "1_001"),
      sum("1", "1.001e3"),
      sum("1", "'1001'"),
      sum("Inf", ".inf"),
      test(x, "expr: '1'", "{value: 1}"),
      test(x, "expr: '010'", "{labels: '', value: 8}"),
      test(x, "expr: '0 * -1'", "{value: 0}"),
      test(x, "expr: '0.1 + 0.2'", "{value: 0.3}"),
      test(x, "expr: x, eval_time: 90s", "{labels: x, value: 6}", "10s"),
      test(x, "expr: x, eval_time: 90s", "{labels: x, value: 9}", "10s"),
      test(`${x}, {series: x, values: _ _ 7}`, "expr: x, eval_time: 1m", ""),
      test("{series: 'x{a=\"b\",}', values: 1}", "expr: y", '{labels: \'{__name__="y", a="b"}\', value: 1}'),
      test("{series: x, values: 1}", "expr: x", "{labels: x, value: 1}, {labels: x, value: 1}"),
      test("{series: x, values: '1 2 3'}", "expr: 'sum(\nx\n)', eval_time: 2m", "{value: 3}"),
    ],
  };
}
