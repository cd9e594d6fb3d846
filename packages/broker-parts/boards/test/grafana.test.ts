import { expect, it } from "vitest";
import { convertGrafanaDashboard } from "../src/internal.ts";

const targets = [{ refId: "A", expr: "up" }];

function convert(dashboard: object) {
  const result = convertGrafanaDashboard(JSON.stringify(dashboard), (promql) =>
    promql.includes("??") ? "syntax error" : undefined,
  );
  const omitted = result.omissions.map(({ kind, places, detail }) => `${kind} ${places}: ${detail}`);
  return { ...result.layout, omitted, panels: result.layout.rows.flatMap(({ panels }) => panels) };
}

it("orders panels by their position, and puts them into their rows", () => {
  const stat = (title: string, y: number, x = 0) => ({
    type: "stat",
    title,
    targets,
    gridPos: { x, y, w: 4, h: 3 },
  });
  const panels = [
    stat("c", 5),
    stat("b", 0, 4),
    stat("a", 0),
    { type: "row", title: "Open", gridPos: { y: 4 } },
    {
      type: "row",
      title: "Closed",
      collapsed: true,
      gridPos: { y: 9 },
      panels: [{ libraryPanel: { uid: "u" } }],
    },
  ];
  const { rows, omitted } = convert({ dashboard: { panels, __elements: { u: { model: stat("d", 0) } } } });
  expect(rows.map((row) => [row.title, row.collapsed, row.panels.map(({ title }) => title).join()])).toEqual([
    ["", false, "a,b"],
    ["Open", false, "c"],
    ["Closed", true, "d"],
  ]);
  expect(omitted).toEqual([]);
});

it("converts units, bounds, mappings and only those thresholds that Grafana shows", () => {
  const defaults = {
    unit: "bps",
    max: 200,
    thresholds: {
      mode: "percentage",
      steps: [
        { color: "green", value: 0 },
        { color: "#EAB839", value: 80 },
      ],
    },
    mappings: [{ type: "value", options: { 0: { text: "Idle" } } }],
  };
  const { panels } = convert({
    panels: ["gauge", "timeseries"].map((type) => ({ type, targets, fieldConfig: { defaults } })),
  });
  expect(panels).toMatchObject([
    {
      unit: "bits/s",
      max: 200,
      thresholds: [
        { value: undefined, tone: "good" },
        { value: 160, tone: "warning" },
      ],
      valueTexts: [{ value: 0, text: "Idle" }],
    },
    { unit: "bits/s", thresholds: [] },
  ]);
});

it("converts the rows, singlestats and graphs of old schema versions", () => {
  const singlestat = {
    type: "singlestat",
    span: 3,
    targets,
    format: "percent",
    valueName: "avg",
    gauge: { show: true, maxValue: 100 },
    thresholds: "90",
    colors: ["rgba(50, 172, 45, 0.97)", "#d44a3a"],
  };
  const graph = {
    type: "graph",
    targets: [...targets, { expr: "b", legendFormat: "Latency" }],
    yaxes: [{ format: "Bps", min: "0" }, { format: "ms" }],
    seriesOverrides: [{ alias: "/^Lat/", yaxis: 2 }],
  };
  expect(convert({ rows: [{ height: "300px", panels: [singlestat, graph] }] }).panels).toMatchObject([
    {
      type: "gauge",
      width: 6,
      height: 8,
      unit: "percent",
      reducer: "mean",
      thresholds: [{ tone: "good" }, { value: 90, tone: "bad" }],
    },
    { type: "timeseries", unit: "bytes/s", min: 0, queries: [{ unit: "" }, { unit: "milliseconds" }] },
  ]);
});

it.each([
  ["byRegexp", "/.*B.*/", ["bytes", "", ""]],
  ["byName", "/", ["", "", "bytes"]],
  ["byFrameRefID", "B", ["", "bytes", ""]],
])("applies an override %s %s only to its queries", (id, options, units) => {
  const panel = {
    type: "timeseries",
    targets: ["Bytes", "Files", "/"].map((legendFormat, i) => ({
      refId: "ABC"[i],
      expr: "up",
      legendFormat,
    })),
    fieldConfig: { overrides: [{ matcher: { id, options }, properties: [{ id: "unit", value: "bytes" }] }] },
  };
  expect(convert({ panels: [panel] }).panels[0]!.queries.map(({ unit }) => unit)).toEqual(units);
});

it.each([
  [`on \${__field.labels.instance}`, "on {{instance}}", []],
  [`\${__series.name}`, "", ["option Up: overrides: displayName"]],
])("converts or reports the display name %s", (value, legend, expected) => {
  const overrides = [
    { matcher: { id: "byFrameRefID", options: "A" }, properties: [{ id: "displayName", value }] },
  ];
  const { panels, omitted } = convert({
    panels: [{ type: "stat", title: "Up", targets, fieldConfig: { overrides } }],
  });
  expect(panels[0]!.queries).toMatchObject([{ legend }]);
  expect(omitted).toEqual(expected);
});

it("takes the columns of a table, with their names and units, from its transformations", () => {
  const options = {
    indexByName: { Time: 0, job: 2, "instance 1": 1, env: 3 },
    excludeByName: { env: true },
    renameByName: { "Value #A": "Size" },
  };
  const overrides = [
    { matcher: { id: "byName", options: "Size" }, properties: [{ id: "unit", value: "bytes" }] },
  ];
  const table = {
    type: "table",
    targets,
    transformations: [{ id: "organize", options }],
    fieldConfig: { overrides },
  };
  expect(convert({ panels: [table] }).panels).toMatchObject([
    { labels: ["instance", "job"], queries: [{ legend: "Size", unit: "bytes" }] },
  ]);
});

it("converts variables, and their older syntax", () => {
  const list = [
    {
      name: "host",
      query: { query: 'label_values(up{a="b",job="[[job]]"}, instance)' },
      regex: "/(.*):.*/",
      multi: true,
    },
    { name: "step", type: "interval", query: "1m, 5m", auto: true, current: { value: "$__auto_interval" } },
    { name: "job", type: "constant", query: "$VAR_JOB" },
  ];
  expect(
    convert({ panels: [], templating: { list }, __inputs: [{ name: "VAR_JOB", value: "node" }] }).variables,
  ).toMatchObject([
    { label: "instance", query: `up{a="b",job="\${job}"}`, pattern: "(.*):.*", multiple: true },
    { values: ["$__rate_interval", "1m", "5m"], defaults: [] },
    { values: ["node"], hidden: true },
  ]);
});

it("lists each panel, query, variable and option that it leaves out, also unknown ones", () => {
  const panels = [
    { type: "text", title: "Notes" },
    { type: "stat", title: "Logs", datasource: { type: "loki" }, targets },
    {
      type: "graph",
      title: "G",
      targets: [...targets, { refId: "B", expr: "??" }, { refId: "C", expr: "$gone" }],
      format: "furlongs",
      stack: true,
      future: { thing: 1 },
      linewidth: 2,
      transformations: [{ id: "merge" }],
    },
  ];
  expect(convert({ panels, templating: { list: [{ name: "f", type: "adhoc" }] } }).omitted).toEqual([
    "panel Notes: type text",
    "panel Logs: data source loki",
    "query G (B): syntax error",
    "query G (C): unknown variable $gone",
    "variable $f: type adhoc",
    "option G: transformations: merge",
    "option G: unit: furlongs",
    "option G: stack",
    "option G: future.thing",
    "style G: linewidth",
  ]);
});

it("tolerates values of the wrong type, and refuses what is not a dashboard", () => {
  expect(
    convert({ panels: [null, { type: "stat", targets, title: 5, gridPos: "x", fieldConfig: [] }] }).panels,
  ).toHaveLength(1);
  expect(() => convert({ spec: { elements: {} } })).toThrow("Classic model");
  expect(() => convertGrafanaDashboard("<html>", () => undefined)).toThrow("not valid JSON");
});
