import { expect, it } from "vitest";
import { parseSeries, TextFormat } from "../src/exposition.ts";

function parse(lines: readonly string[], isOpenMetrics = false) {
  const format = new TextFormat(isOpenMetrics);
  const samples = lines
    .flatMap((line) => format.read(line) ?? [])
    .map((sample) => ({ ...sample, labels: Object.fromEntries(parseSeries(sample.series)) }));
  format.end();
  return { samples, families: [...format.families.values()] };
}

it.each([
  ["up 1", { labels: { __name__: "up" }, value: 1, timestampMs: undefined }],
  ['  spaced  {  a = "1" , b="2" , }  3  ', { labels: { __name__: "spaced", a: "1", b: "2" }, value: 3 }],
  [
    'path{p="C:\\\\new",q="a\\"}b\\nc",r="\\t"} 1e-3',
    { labels: { p: "C:\\new", q: 'a"}b\nc', r: "\\t" }, value: 0.001 },
  ],
  ["timed{} -1.5 1395066363000", { value: -1.5, timestampMs: 1_395_066_363_000 }],
  ["full +Inf", { value: Number.POSITIVE_INFINITY }],
  ["low -infinity", { value: Number.NEGATIVE_INFINITY }],
  ["none NaN", { value: Number.NaN }],
  ['traced_bucket{le="1"} 5 # {trace_id="a}b"} 0.5 1.5', { labels: { le: "1" }, value: 5 }],
  ["windows 4\r", { value: 4 }],
  ['{"größe.bytes","k8s.pod"="ä"} 1', { labels: { __name__: "größe.bytes", "k8s.pod": "ä" } }],
  ['{a="1", "late.name"} 1', { labels: { __name__: "late.name", a: "1" } }],
])("reads %s", (line, sample) => {
  expect(parse([line]).samples).toMatchObject([sample]);
});

it.each([
  "<html>",
  "a",
  "a1",
  "1",
  'a{b="1" 2',
  "a{b=1} 2",
  "a one",
  'a{b="1"',
  "a 0x10",
  "a 1e999",
  "a 1 1.5",
  "a 1 2 3",
  "not-a-name 1",
  '{b="1"} 2',
  "# TYPE a gage",
])("refuses %s", (line) => {
  expect(() => parse([line])).toThrow(RangeError);
});

it("derives the kind of a sample from the type of its family", () => {
  const text = `# TYPE a counter\na 1\n# TYPE b gauge\nb 1\n# TYPE c histogram\nc_bucket{le="1"} 1
# TYPE d summary\nd{quantile="0.5"} 1\nd_sum 1\ne 1`;
  const kinds = parse(text.split("\n")).samples.map(({ kind }) => kind);
  expect(kinds).toEqual(["counter", "gauge", "counter", undefined, "counter", undefined]);
});

it("collects type, help and unit", () => {
  const text = `# HELP a_seconds Two\\nlines.\n# TYPE a_seconds counter\n# UNIT a_seconds seconds\n# HELP "b.c" Quoted.\n# EOF`;
  expect(parse(text.split("\n"), true).families).toEqual([
    { name: "a_seconds", type: "counter", help: "Two\nlines.", unit: "seconds" },
    { name: "b.c", type: "unknown", help: "Quoted.", unit: "" },
  ]);
});

it("reads the timestamps of OpenMetrics as seconds, and requires # EOF as its last line", () => {
  expect(parse(["a 1 1395066363.5", "# EOF"], true).samples).toMatchObject([
    { timestampMs: 1_395_066_363_500 },
  ]);
  expect(() => parse(["a 1"], true)).toThrow("does not end with # EOF");
  expect(() => parse(["# EOF", "a 1"], true)).toThrow("continues after # EOF");
});
