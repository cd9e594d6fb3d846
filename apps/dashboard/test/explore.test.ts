import { parse } from "@mon/promql";
import { Kind } from "@mon/proto";
import { expect, it } from "vitest";
import { relativeChange, verdictOf, windowShares } from "../src/changes/change-summary.ts";
import { selectorFromText } from "../src/changes/selector.ts";
import { statisticsOf } from "../src/charts/chart-data.ts";
import { csvOf } from "../src/explore/csv.ts";
import { filtersFrom, filtersText } from "../src/explore/label-filter.ts";
import { catalogueOf } from "../src/explore/metric-catalogue.ts";
import { type MetricChoice, metricQuery } from "../src/explore/metric-query.ts";
import { searchMetrics } from "../src/explore/metric-search.ts";
import { metricsInQuery, unitOfQuery } from "../src/explore/query-outline.ts";

const stored = Object.entries({
  jobs_total: [],
  sent: [],
  load: [],
  build_info: ["version"],
  wait_seconds_bucket: ["le"],
  wait_seconds_sum: [],
  wait_seconds_count: [],
  gc_seconds: ["quantile"],
  gc_seconds_sum: [],
  gc_seconds_count: [],
  thread_count: [],
  "http.active": [],
}).map(([name, labelNames]) => ({ name, labelNames, kind: Kind.UNSPECIFIED, series: 50 }));
const catalogue = catalogueOf(stored, {
  sent: [{ type: "counter", help: "Bytes on the wire." }],
  wait_seconds: [{ type: "histogram", help: "Time in the queue." }],
});

it.each<[string, Partial<MetricChoice>, string]>([
  ["jobs_total", {}, "sum(rate(jobs_total[5m]))"],
  ["sent", { by: ["region"], combination: "each" }, "sum by (region) (rate(sent[5m]))"],
  ["load", {}, "load"],
  ["load", { by: ["k8s.pod"], combination: "max" }, 'max by ("k8s.pod") (load)'],
  ["load", { hosts: ["a.b", "c"] }, String.raw`load{instance=~"(a\\.b|c)(:[0-9]+)?"}`],
  ["load", { filters: filtersFrom('a=x.y,b!=",a=机房') }, String.raw`load{a=~"x\\.y|机房", b!="\""}`],
  ["thread_count", {}, "thread_count"],
  ["http.active", {}, '{"http.active"}'],
  ["build_info", { by: ["version"] }, "count by (version) (build_info)"],
  [
    "wait_seconds_bucket",
    { by: ["a"] },
    "histogram_quantile(0.95, sum by (le, a) (rate(wait_seconds_bucket[5m])))",
  ],
  ["wait_seconds_count", {}, "sum(rate(wait_seconds_count[5m]))"],
  ["gc_seconds", {}, "sum(rate(gc_seconds_sum[5m])) / sum(rate(gc_seconds_count[5m]))"],
])("the query of %s with %j suits its type", (name, choice, expected) => {
  const metric = catalogue.find((each) => each.name === name)!;
  const query = metricQuery(metric, { by: [], hosts: [], combination: null, ...choice }, "5m");
  expect(query).toBe(expected);
  expect(() => parse(query)).not.toThrow();
});

it("a search finds names that contain every word, those that start with it first, and then help texts", () => {
  const metrics = ["http_cpu_bytes", "cpu_bytes", "memory_bytes"].map((name) => ({ name, help: "" }));
  const found = searchMetrics([{ name: "a", help: "Bytes per CPU" }, ...metrics], "CPU by");
  expect(found.map(({ name }) => name)).toEqual(["cpu_bytes", "http_cpu_bytes", "a"]);
  expect(searchMetrics(catalogue, "queue").filter(({ isPart }) => !isPart)).toMatchObject([
    { family: "wait_seconds" },
  ]);
});

it("the broker's own metrics come last among equal matches", () => {
  const metrics = ["ALERTS", "mon_up", "node_up"].map((name) => ({ name, help: "" }));
  expect(searchMetrics(metrics, "").map(({ name }) => name)).toEqual(["node_up", "ALERTS", "mon_up"]);
});

it("the help of a sender takes precedence over the built-in help", () => {
  const metadata = { sent: [{ type: "counter", help: "Own." }] };
  const fallback = new Map(["sent", "load"].map((name) => [name, "Built in."]));
  const helps = catalogueOf(stored.slice(0, 3), metadata, fallback).map(({ help }) => help);
  expect(helps).toEqual(["", "Own.", "Built in."]);
});

it.each([
  ['sum by (region) (rate(io_bytes_total{host="a-1"}[5m]))', "bytes/s"],
  ["topk(10, cpu_ratio offset 1h)", "ratio"],
  ["histogram_quantile(0.9, sum by (le) (rate(wait_seconds_bucket[5m])))", "seconds"],
  ["sum(rate(gc_seconds_sum[5m])) / sum(rate(gc_seconds_count[5m]))", "seconds"],
  ["100 * cpu_ratio", "none"],
  ["count(free_bytes)", "none"],
  ["free_bytes or cpu_ratio", "none"],
])("the unit of %s is %s", (query, unit) => {
  expect(unitOfQuery(query)).toBe(unit);
});

it("labels, functions and keywords are not taken for metrics", () => {
  expect(metricsInQuery('sum without (a) (rate(x{b="}c"}[5m])) / on (d) group_left y:z offset 1h')).toEqual([
    "x",
    "y:z",
  ]);
});

it("CSV keeps formulas as text, and negative numbers as numbers", () => {
  expect(csvOf([["=1+1", " @a", 'a,"b"', "x;=1", -1.5, Number.NaN, 1 / 0, -1 / 0, undefined]])).toBe(
    `'=1+1,' @a,"a,""b""","x;=1",-1.5,NaN,+Inf,-Inf,\r\n`,
  );
});

it("a change is sized only where a ratio means something", () => {
  const pairs = [
    [1, 12],
    [2, 3],
    [10, 6],
    [0, 5],
    [-1, 5],
    [undefined, 5],
  ];
  expect(pairs.map(([before, during]) => relativeChange(before, during))).toEqual([
    "×12",
    "+50\u00a0%",
    "−40\u00a0%",
    undefined,
    undefined,
    undefined,
  ]);
});

it("a lack of data is not reported as a quiet window", () => {
  const verdict = (seriesExamined: number, seriesSparse: number, ...scores: number[]) =>
    verdictOf({ seriesExamined, seriesSparse, series: scores.map((score) => ({ score })) });
  expect([verdict(0, 0), verdict(9, 8), verdict(9, 1), verdict(9, 0, 0.1), verdict(9, 0, 0.9)]).toEqual([
    "noData",
    "sparse",
    "nothing",
    "little",
    "much",
  ]);
});

it("the shaded window begins between the last point before it and its first point", () => {
  const series = { points: [1, 1, 5, 5], pointsStartMs: 0n, stepMs: 10n };
  expect(windowShares(series, { startMs: 20n, endMs: 40n })).toEqual([0.5, 1]);
});

it("a gap in the points of a change does not flatten its chart", () => {
  expect(statisticsOf([Number.NaN, 1, 5])).toEqual({ last: 5, min: 1, mean: 3, max: 5 });
});

it.each([
  ["region=eu, role!=db", '{region="eu", role!="db"}'],
  ['up{region="eu"}', 'up{region="eu"}'],
  ["node_load1", "node_load1"],
  ["", ""],
])("the filter %j is the selector %j", (text, selector) => {
  expect(selectorFromText(text)).toBe(selector);
});

it("a filter keeps any label and value in the URL", () => {
  const filters = ["a,b=c", "\\", "!\n", ""].map((value) => ({
    label: "x!",
    isNegated: value === "",
    value,
  }));
  expect(filtersFrom(filtersText(filters))).toEqual(filters);
});
