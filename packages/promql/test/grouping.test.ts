import { expect, it } from "vitest";
import { Labels, queryInstant, type SeriesSource } from "../src/index.ts";

/** Evaluates a query on series with the value 1. Selectors choose them by the label `side`, which is then removed. */
async function evaluate(query: string, ...all: Record<string, string>[]): Promise<string[]> {
  const source: SeriesSource = {
    async *select({ matchers }) {
      const side = matchers.find(({ label }) => label === "side")?.value;
      yield all
        .filter((labels) => labels.side === side)
        .map((labels) => ({
          labels: Labels.from(Object.entries(labels)).with("side", ""),
          timestampsMs: Float64Array.of(0),
          values: Float64Array.of(1),
        }));
    },
  };
  const result = await queryInstant(source, query, 0);
  return result.type === "vector" ? result.samples.map(({ labels, value }) => `${labels} ${value}`) : [];
}

it("keeps groups apart whose values are equal when they are concatenated", async () => {
  const series = [
    { a: "1", b: "1:1" },
    { a: "11:", b: "1" },
    { a: "11:1" },
    { b: "11:1" },
    { a: "1", b: "1:1", c: "x" },
  ];
  expect(await evaluate("count by (a, b) (m)", ...(series as Record<string, string>[]))).toEqual([
    '{a="1", b="1:1"} 2',
    '{a="11:", b="1"} 1',
    '{a="11:1"} 1',
    '{b="11:1"} 1',
  ]);
});

it.each([
  ["their names", "on (k) group_left", { __name__: "a" }, { __name__: "b" }],
  ["a label that is replaced", "on (k) group_left (x)", { x: "1" }, { x: "2" }],
  ["a label that is not matched", "on (k)", { x: "1" }, { x: "2" }],
])("refuses to match two series that differ only in %s", async (_, matching, first, second) => {
  const left = [first, second].map((labels) => ({ ...labels, side: "l", k: "1" }));
  const query = `{side="l"} * ${matching} {side="r"}`;
  await expect(evaluate(query, ...left, { side: "r", k: "1" })).rejects.toThrow("multiple matches");
});

it("refuses equal results of groups that match on different names", async () => {
  const series = ["l", "r"].flatMap((side) => ["a", "b"].map((name) => ({ side, __name__: name })));
  await expect(evaluate('{side="l"} * on (__name__) {side="r"}', ...series)).rejects.toThrow(
    "multiple matches",
  );
});

it.each([
  ["topk by (a) (1, m)", 2],
  ["topk by (a) (0.5, m)", 0],
])("%s gives %i of two groups with one series each", async (query, count) =>
  expect(await evaluate(query, { a: "1" }, { a: "2" })).toHaveLength(count),
);
