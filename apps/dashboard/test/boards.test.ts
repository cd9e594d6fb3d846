import { create } from "@bufbuild/protobuf";
import { BoardLayoutSchema, BoardPanelSchema } from "@mon/proto";
import { describe, expect, it } from "vitest";
import { calculate } from "../src/boards/panels/calculation.ts";
import { panelSeries } from "../src/boards/panels/panel-series.ts";
import { panelInterval } from "../src/boards/panels/panel-time.ts";
import { tableRows } from "../src/boards/panels/table-rows.ts";
import { interpolateQuery } from "../src/boards/variables/interpolation.ts";
import { dependentsOf, resolveVariables } from "../src/boards/variables/resolution.ts";

const { raw } = String;

describe("a variable", () => {
  it.each([
    ['up{a="$v"}', ['x"} or b{c="\\'], raw`up{a="x\"} or b{c=\"\\"}`],
    ["up{a='$v'}", ["it's\n"], raw`up{a='it\'s\n'}`],
    ["up{a=~`$v\\d`}", ["`."], 'up{a=~"`\\\\.\\\\d"}'],
    ['up{a=~ "$v:.*"}', ["a.b", "c|d"], raw`up{a=~"(?:a\\.b|c\\|d):.*"}`],
    ['up{a!="$v.org"}', ["a", "b"], raw`up{a!~"(?:a|b)\\.org"}`],
    ['up{a="$v"}', ["$v $& $__range"], raw`up{a="$v $& \x24__range"}`],
    [
      "sum by ($v) (rate(a[$__interval])) # it's $v",
      ["a", "b"],
      "sum by (a,b) (rate(a[$__interval])) # it's $v",
    ],
  ])("is escaped in %s", (query, values, expected) => {
    expect(interpolateQuery(query, new Map([["v", { values }]]))).toBe(expected);
  });

  const { variables } = create(BoardLayoutSchema, {
    variables: [
      { name: "host", source: "label", query: 'up{job="$job"}', pattern: "(.*):", offersAll: true },
      { name: "job", source: "list", values: ["web", "db"], defaults: ["db"] },
    ],
  });
  const resolve = (params: string) =>
    resolveVariables(variables, new URLSearchParams(params), async (_, query) =>
      query === 'up{job="db"}' ? ["db10:1", "db2:1", "db2:2", "other"] : Promise.reject(new Error("down")),
    );

  it("gets its options after the variables that it depends on", async () => {
    expect((await resolve("")).get("host")).toMatchObject({ values: ["db2", "db10"], isAll: true });
    expect(dependentsOf("job", variables)).toEqual(["host"]);
  });

  it("keeps the choice in the URL if its options fail to load", async () => {
    expect((await resolve("var-job=web&var-host=web1")).get("host")).toMatchObject({
      values: ["web1"],
      problem: "down",
    });
  });

  it("takes no PromQL from the URL", async () => {
    const bindings = await resolve("var-job=a) or (b");
    expect(() => interpolateQuery("sum($job)", bindings)).toThrow("put it in quotes");
  });
});

describe("the series of a panel", () => {
  const panel = create(BoardPanelSchema, {
    queries: [
      { expr: "load", legend: "Load of {{ host }}" },
      { expr: "free_bytes", legend: "Free", filter: "host=a" },
    ],
  });
  const one = (value: number, labels: Record<string, string>) => ({ labels, timesMs: [0], values: [value] });
  const series = panelSeries(panel, [
    [one(1, { host: "b" }), one(2, { host: "a" })],
    [one(3, { host: "a", disk: "x" }), one(4, { host: "a", disk: "y" }), one(5, { host: "c" })],
  ]);

  it("are filtered, and have distinct names", () => {
    expect(series.map(({ name }) => name)).toEqual(["Load of b", "Load of a", "Free · x", "Free · y"]);
  });

  it("share the rows of a table by their common labels", () => {
    expect(
      tableRows(series).map(({ labels, cells }) => [
        ...Object.values(labels),
        ...cells.map((cell) => cell?.values[0]),
      ]),
    ).toEqual([
      ["b", 1],
      ["a", "x", 2, 3],
      ["a", "y", 2, 4],
    ]);
  });
});

it.each(
  Object.entries({
    delta: 9,
    diff: 1,
    diffperc: 25,
    range: 6,
    count: 5,
    changeCount: 3,
    distinctCount: 4,
    median: 5,
    p25: 4,
    first: 4,
  }),
)("calculates %s as %d", (name, expected) => {
  expect(calculate({ labels: {}, timesMs: [], values: [4, 8, 8, 2, 5, Number.NaN] }, name)).toBe(expected);
});

it.each([
  [{ range: "5m" }, "03-31T11:55", "03-31T12:00"],
  [{ range: "now/w" }, "03-30T00:00", "03-31T12:00"],
  [{ shift: "1d" }, "03-30T11:00", "03-30T12:00"],
  [{ range: "now/M", shift: "1M/M" }, "02-01T00:00", "03-01T00:00"],
])("gives a panel with %j the range from %s to %s", (timing, start, end) => {
  const at = (time: string): number => Date.parse(`2026-${time}+08:00`);
  expect(
    panelInterval({ startMs: at("03-31T11:00"), endMs: at("03-31T12:00") }, timing, "Asia/Shanghai"),
  ).toEqual({ startMs: at(start), endMs: at(end) });
});
