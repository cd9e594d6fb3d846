import { expect, it } from "vitest";
import { endOf, seriesNamer, statisticsOf, styledLines, valuesOn } from "../src/charts/chart-data.ts";

it("places samples on the grid, with gaps for missing and infinite values", () => {
  const series = { labels: {}, timesMs: [0, 20, 30], values: [1, 3, Number.POSITIVE_INFINITY] };
  expect(valuesOn({ startMs: 0, endMs: 30, stepMs: 10 }, series)).toEqual([1, null, 3, null]);
});

it("names lines by the labels that tell them apart", () => {
  const all = [
    { instance: "web-1", region: "eu", device: "sda", job: "node" },
    { instance: "web-1", region: "eu", device: "sdb", job: "node" },
    { instance: "web-2", region: "us", device: "sda", job: "node" },
  ].map((labels) => ({ labels, timesMs: [], values: [] }));
  const nameOf = seriesNamer(all, "all");
  expect(all.map(({ labels }) => nameOf(labels))).toEqual(["web-1 · sda", "web-1 · sdb", "web-2 · sda"]);
});

it("keeps the highest, the lowest and the unusual lines when there are too many", () => {
  const lines = Array.from({ length: 200 }, (_, level) => ({
    name: `${level}`,
    values: Array<number | null>(5).fill(level),
  }));
  lines[90]!.values[2] = 50;
  lines[100]!.values[2] = 150;
  lines[110]!.values[4] = null;
  expect(styledLines(lines, 24).map(({ name }) => name)).toEqual(
    expect.arrayContaining(["0", "90", "100", "110", "199"]),
  );
});

it("gives all lines but one to the targets that are down", () => {
  const lines = Array.from({ length: 62 }, (_, index) => ({
    name: `${index}`,
    values: [Number(index < 35)],
  }));
  expect(styledLines(lines, 24).filter(({ values }) => values[0] === 0)).toHaveLength(23);
});

it("leaves gaps out of the statistics of a line", () => {
  expect(statisticsOf([4, null, 1, undefined, 7, null])).toEqual({ last: 7, min: 1, mean: 4, max: 7 });
});

it.each([
  [[1, null, null], 10],
  [[1, 1, null], undefined],
  [[null, null, 1], undefined],
  [[1, undefined, undefined], undefined],
])("finds the early end of the line %j at %s", (values, endMs) => {
  expect(endOf({ name: "a", values }, [10, 20, 30])).toBe(endMs);
});
