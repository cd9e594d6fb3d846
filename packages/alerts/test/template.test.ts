import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { AlertTemplate } from "../src/template/alert-template.ts";

const data = {
  labels: Labels.from([
    ["host", "web-1.example.org:9100"],
    ["job", "node"],
  ]),
  value: 1_234.5,
  nowMs: 1_700_000_090_500,
  externalLabels: Labels.empty,
  externalUrl: "https://mon.example.org/alerts/",
};
const asked: string[] = [];
const expand = (template: string): string | Promise<string> =>
  new AlertTemplate(template).expand(data, async (query) => {
    asked.push(query);
    return [{ labels: Labels.from([["host", query]]), value: 2 }];
  });

it.each([
  ["{{ $labels.host }} {{ $labels.nosuch }}.", "web-1.example.org:9100 ."],
  ["{{ $value }} {{ humanize $value }} {{ humanize1024 $value }}", "1234.5 1.234k 1.206ki"],
  [
    "{{ humanizeDuration $value }} {{ humanizeDuration 0.0015 }} {{ humanizeDuration 90061.5 }}",
    "20m 34s 1.5ms 1d 1h 1m 1s",
  ],
  [
    "{{ humanizePercentage 0.0625 }} {{ humanizeTimestamp 1435065584.128 }}",
    "6.25% 2015-06-23 13:19:44.128 +0000 UTC",
  ],
  [
    "{{ $labels.host | stripPort }} {{ $labels.host | stripDomain }} {{ stripDomain `10.0.0.1:80` }}",
    "web-1.example.org web-1:9100 10.0.0.1:80",
  ],
  [
    "{{ title `one two` }} {{ reReplaceAll `(.)-(\\d)` `$2$1` `web-1` }} {{ match `^w` `web` }}",
    "One Two we1b true",
  ],
  [
    '{{ printf "%05.1f|%-4s|%q|%d|%x|%v|%s" 2.25 "a" "b" 7 255 true 1.5 }}',
    '002.2|a   |"b"|7|ff|true|%!s(float64=1.5)',
  ],
  ["{{ range $i, $x := args `a` `b` }}{{ $i }}={{ $x }};{{ end }}", "arg0=a;arg1=b;"],
  ["a {{- if gt $value 1000.0 }} b {{- else }} c {{- end }} d", "a b d"],
  [
    "{{ pathPrefix }} {{ externalURL }} {{ graphLink `up == 0` }}",
    "/alerts https://mon.example.org/alerts/ /graph?g0.expr=up+%3D%3D+0&g0.tab=0",
  ],
  [
    "{{ if gt $value 1000 }}{{ end }}",
    "<error expanding template: error calling gt: incompatible types for comparison>",
  ],
  [
    "{{ humanize 1 2 }}",
    "<error expanding template: error calling humanize: wrong number of args: want 1 got 2>",
  ],
  // The rest is newer than the promtool that the other tests compare with.
  ["{{ now }} {{ (now | toTime).Sub (toTime 1700000000) }}", "1.7000000905e+09 1m30.5s"],
  [
    "{{ $value | toDuration }} {{ (toDuration `90`).Minutes }} {{ toDuration -0.0015 }}",
    "20m34.5s 1.5 -1.5ms",
  ],
  ["{{ urlQueryEscape `a b&c=ü` }} {{ parseDuration `-1h30m` }}", "a+b%26c%3D%C3%BC -5400"],
  ["{{ title `web.example.org is DOWN, it's a_b 1st` }}", "Web.example.org Is DOWN, It's A_b 1St"],
  [
    "{{ with $labels.a }}a{{ else with $labels.job }}{{ . }}{{ end }}{{ range 3 }}{{ . }}{{ end }}",
    "node012",
  ],
  ["{{ (toTime 2).Compare (toTime 1) }}", "1"],
])("%s", (template, text) => {
  expect(expand(template)).toBe(text);
});

it("asks each query once, those that depend on others too", async () => {
  const template =
    "{{ with query `a` | first }}{{ range query (printf `%s-b` .Labels.host) }}{{ .Labels.host }}{{ end }}{{ end }}{{ query `a` | first | value }}";
  expect(await expand(template)).toBe("a-b2");
  expect(asked).toEqual(["a", "a-b"]);
});

it("ends what would not end by itself", () => {
  expect(expand('{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}')).toContain(
    "more than 100 levels deep",
  );
  expect(expand("{{ range 9999999999 }}{{ end }}")).toContain("more than 1000000 actions");
  expect(expand("{{ $x := `a` }}{{ range 99 }}{{ $x = print $x $x }}{{ end }}")).toContain("is longer than");
  expect(expand('{{ printf "%999999999d" 1 }}')).toContain("at most 1000");
});
