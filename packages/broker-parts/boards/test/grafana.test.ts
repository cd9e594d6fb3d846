import { expect, it } from "vitest";
import { convertGrafanaDashboard } from "../src/grafana/dashboard.ts";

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
  [`\${__series.name}`, "", ["style Up: overrides: displayName"]],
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
      format: "lengthmi",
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
    "option G: unit: lengthmi",
    "option G: future.thing",
    "style G: stack",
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

const panelOf = (options: object) =>
  convert({ panels: [{ type: "stat", title: "P", targets, ...options }] }).panels[0]!;
const calcs = (name: string) => ({ options: { reduceOptions: { calcs: [name] } } });
const withDefaults = (defaults: object) => ({ fieldConfig: { defaults } });
const override = (id: string, options: string, properties: object) => ({
  matcher: { id, options },
  properties: Object.entries(properties).map(([name, value]) => ({ id: name, value })),
});
const steps = [{ color: "green" }, { color: "#f00", value: 80 }];

it.each([
  [
    { timeFrom: "now/d", timeShift: "1w", interval: ">1m" },
    { timing: { range: "now/d", shift: "1w", stepMin: "1m" } },
  ],
  [{ type: "graph", thresholds: [{ value: 70, yaxis: "right" }] }, { thresholds: [] }],
  [calcs("p95"), { calculation: "p95" }],
  [{ format: "percentunit" }, { unit: "none" }],
  [
    { type: "singlestat", postfix: " cores", decimals: 2 },
    { reducer: "mean", display: { suffix: " cores", decimals: 2 } },
  ],
  [
    withDefaults({ unit: "decbytes", noValue: "0" }),
    { display: { scale: "decimal", missing: { text: "0" } } },
  ],
  [
    withDefaults({ mappings: [{ type: "range", options: { from: null, to: 5, result: { color: "red" } } }] }),
    { display: { mappings: [{ from: undefined, to: 5, tone: "bad" }] } },
  ],
  [
    { options: { textMode: "name" }, targets: [{ expr: "a", legendFormat: "{{version}}" }] },
    { queries: [{ display: { text: "{{version}}" } }] },
  ],
  [
    { type: "table", transformations: [{ id: "reduce", options: { reducers: ["max"] } }] },
    { reducer: "max" },
  ],
])("keeps the meaning of %j", (options, expected) => {
  expect(panelOf(options)).toMatchObject(expected);
  expect(panelOf(options).differences).toBeUndefined();
});

it.each([
  [calcs("sum"), "depends on the number of steps"],
  [calcs("logmin"), "logmin"],
  [{ timeFrom: "now/fy" }, "timeFrom"],
  [{ transformations: [{ id: "calculateField" }] }, "calculateField"],
  [{ targets: [...targets, { expr: "??" }] }, "syntax error"],
  [{ type: "graph", stack: true, percentage: true }, "stacking in percent"],
  [withDefaults({ thresholds: { mode: "percentage", steps } }), "colours"],
  [{ fieldConfig: { overrides: [override("byName", "web-1", { unit: "percent" })] } }, "overrides: unit"],
])("says on the panel that it lacks %j", (options, note) => {
  expect(panelOf(options).differences).toEqual([expect.stringContaining(note)]);
});

it("gives each column of a table its own unit and colours, and hides those that Grafana hides", () => {
  const { queries, thresholds } = panelOf({
    type: "table",
    targets: [..."ABC"].map((refId) => ({ refId, expr: "up", format: "table" })),
    transformations: [
      {
        id: "organize",
        options: { excludeByName: { "Value #C": true }, renameByName: { "Value #B": "CPU used" } },
      },
    ],
    fieldConfig: {
      defaults: { unit: "percentunit", thresholds: { steps } },
      overrides: [
        override("byName", "Value #A", { unit: undefined }),
        override("byRegexp", "/^(cpu|disk) used/i", {
          unit: "percent",
          "custom.cellOptions": { type: "color-text" },
        }),
      ],
    },
  });
  expect(thresholds).toEqual([]);
  expect(queries).toMatchObject([
    { unit: "none" },
    { unit: "percent", display: { thresholds: [{ tone: "good" }, { value: 80, tone: "bad" }] } },
    { display: { hidden: true } },
  ]);
});

it("keeps the fixed colour of a value, but not that of a line or a slice", () => {
  const fieldConfig = { defaults: { color: { mode: "fixed", fixedColor: "red" } } };
  const { panels } = convert({
    panels: ["stat", "bargauge", "timeseries", "piechart"].map((type) => ({ type, targets, fieldConfig })),
  });
  expect(panels.map(({ thresholds }) => thresholds)).toEqual([[{ tone: "bad" }], [{ tone: "bad" }], [], []]);
});
