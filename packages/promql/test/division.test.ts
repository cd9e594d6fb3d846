import fc from "fast-check";
import { expect, it } from "vitest";
import { type DividedSource, divisibleExpressions } from "../src/evaluate/division.ts";
import { parseHistogram } from "../src/histogram/notation.ts";
import { format, Labels, parse, queryInstant, queryRange, type SeriesSource } from "../src/index.ts";
import { divided } from "./support/divided-source.ts";
import { MemorySource, stale } from "./support/memory-source.ts";

const labelsOf = (labels: Record<string, string>) => Labels.from(Object.entries(labels));

it.each([
  ["avg by (region) (rate(a[5m]))", ["avg by (region) (rate(a[5m]))"]],
  ["sum(a) / sum(b)", ["sum(a)", "sum(b)"]],
  ["count(a / b > 0.9)", ["count(a / b > 0.9)"]],
  ["a / on (job) b", ["a", "b"]],
  ["stddev(max without (cpu) (a))", ["max without (cpu) (a)"]],
  ["max_over_time(sum(a)[1h:1m])", ["sum(a)"]],
  ['sum(label_replace(a, "instance", "x", "", ""))', ["a"]],
  ["topk(scalar(b), a)", ["b", "a"]],
  ["a or vector(0)", ["a"]],
  ["absent_over_time(a[5m])", []],
  ["hour() + time()", []],
])("%s is evaluated in the parts %j", (query, parts) => {
  expect(divisibleExpressions(parse(query)).map(format)).toEqual(parts);
});

it.each([
  { query: "sum(a)", values: [1e100, -1e100, 1, 2], expected: 3, outcome: 4 },
  { query: "avg(a)", values: [1, 10, 1], expected: 4, outcome: 2 },
  { query: "avg(a)", values: [1e308, 1e308], expected: 1e308, outcome: 2 },
  {
    query: "avg(a)",
    values: [1e308, 1e308, 1e308, 1e308],
    expected: 1e308,
    outcome: "a partial sum overflows",
  },
])("$query of $values in two parts is $expected", async ({ query, values, expected, outcome }) => {
  const source = new MemorySource();
  for (const [i, value] of values.entries())
    source.add(labelsOf({ __name__: "a", instance: `${i}` }), 0, value);
  const outcomes: (number | string)[] = [];
  expect(await queryInstant(divided(source, 2, outcomes), query, 0)).toMatchObject({
    samples: [{ value: expected }],
  });
  expect(outcomes).toEqual([outcome]);
});

it("finds a duplicate match in a part that has no series on the other side", async () => {
  const source = new MemorySource();
  source.add(labelsOf({ __name__: "a", instance: "0" }), 0, 1);
  for (const job of ["x", "y"]) source.add(labelsOf({ __name__: "b", instance: "1", job }), 0, 1);
  await expect(queryInstant(divided(source, 2), "a * on (instance) b", 0)).rejects.toThrow(
    "found duplicate series",
  );
});

it("requests the following parts before it waits for the first, and each of them once", async () => {
  const source = new MemorySource();
  for (const name of "abcd") source.add(labelsOf({ __name__: name, instance: "0" }), 0, 1);
  const { divide, ...rest } = divided(source, 2);
  const events: string[] = [];
  const logging: DividedSource = {
    ...rest,
    async divide(part, reads) {
      const text = part.query.slice(part.expression.start, part.expression.end);
      events.push(text);
      return await divide!(part, reads).finally(() => events.push("response"));
    },
  };
  const result = await queryInstant(logging, "sum(a) + max_over_time(sum(b)[1m:1m]) + sum(c) + sum(d)", 0);
  expect(result).toMatchObject({ samples: [{ value: 4 }] });
  expect(events.slice(0, 4)).toEqual(["sum(a)", "sum(b)", "sum(c)", "response"]);
  expect(events.filter((event) => event !== "response")).toEqual(["sum(a)", "sum(b)", "sum(c)", "sum(d)"]);
});

const value = fc.oneof(
  { weight: 20, arbitrary: fc.integer({ min: 0, max: 9 }).map((n) => 5040 * n) },
  fc.constantFrom(Number.NaN, Number.POSITIVE_INFINITY, stale),
  fc.constant(parseHistogram("{{schema:0 count:3 sum:4 buckets:[1 2]}}")),
);
const fleet = fc.array(
  fc.tuple(
    fc.record({
      __name__: fc.constantFrom("a", "b"),
      instance: fc.constantFrom("", "1", "2", "3", "4"),
      job: fc.constantFrom("x", "y"),
    }),
    fc.array(value, { maxLength: 8 }),
  ),
  { minLength: 8, maxLength: 20 },
);
const labelList = fc.constantFrom("()", "(job)", "(instance)", "(instance, job)", "(__name__)");
const { vector: query } = fc.letrec<{ vector: string }>((tie) => ({
  vector: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(
      "a",
      "b offset 1m",
      "a @ end()",
      '{job="x"}',
      "idelta(a[3m])",
      'sum_over_time({job="y"}[2m])',
    ),
    fc
      .tuple(
        fc.constantFrom(
          "sum(",
          "avg(",
          "count(",
          "min(",
          "max(",
          "group(",
          "topk(2,",
          "limitk(1,",
          "quantile(1,",
          'count_values("instance",',
        ),
        tie("vector"),
        fc.constantFrom("by", "without"),
        labelList,
      )
      .map(([operator, of, grouping, labels]) => `${operator} ${of}) ${grouping} ${labels}`),
    fc
      .tuple(
        tie("vector"),
        fc.constantFrom("+", ">", "and", "or", "unless"),
        fc.constantFrom("on", "ignoring"),
        labelList,
        tie("vector"),
      )
      .map(
        ([left, operator, matching, labels, right]) =>
          `(${left}) ${operator} ${matching} ${labels} (${right})`,
      ),
    fc
      .tuple(
        fc.constantFrom(
          "-(X)",
          "(X) > 9000",
          "(X) > scalar(min(b))",
          "timestamp(X)",
          "absent(X)",
          "histogram_count(X)",
          "max_over_time((X)[3m:50s])",
          'label_replace(X, "instance", "1", "job", "x")',
        ),
        tie("vector"),
      )
      .map(([template, of]) => template.replace("X", of)),
  ),
}));

it("a query has the same result or error for every number of parts", async () => {
  const outcomeOf = (source: SeriesSource, text: string) =>
    queryRange(source, text, { startMs: 0, endMs: 650_000, stepMs: 70_000 }).then(
      ({ series, warnings, infos }) => ({
        series: series.map(({ labels, timestampsMs, values, histograms }) => ({
          labels: labels.key,
          timestampsMs: [...timestampsMs],
          values: Array.from(values, (one) => one.toPrecision(12)),
          counts: histograms?.map(({ counts }) => [...counts]),
        })),
        notes: [...warnings, ...infos].sort(),
      }),
      (error) => error.code ?? Promise.reject(error),
    );
  await fc.assert(
    fc.asyncProperty(fleet, query, fc.integer({ min: 1, max: 4 }), async (series, text, parts) => {
      const source = new MemorySource();
      for (const [labels, values] of series)
        for (const [i, one] of values.entries()) source.add(labelsOf(labels), 60_000 * i, one);
      expect(await outcomeOf(divided(source, parts), text)).toEqual(await outcomeOf(source, text));
    }),
    { numRuns: process.env.MON_TEST === "full" ? 5_000 : 500 },
  );
});
