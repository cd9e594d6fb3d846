import fc from "fast-check";
import { expect, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { parse, queryInstant, queryRange } from "../src/index.ts";
import { MemorySource } from "./support/memory-source.ts";
import { valuesAt } from "./support/oracle.ts";
import { dataStartMs, sampleSeries } from "./support/random-queries.ts";

/** Whole numbers, so that sums are exact in any order. */
const series = sampleSeries().filter(({ values }) => values.every(Number.isInteger));
const source = MemorySource.of(series);

const selector = fc.constantFrom(
  "requests_total",
  "errors_total",
  'requests_total{host="a"}',
  'errors_total{dev="x"}',
);
const functions = fc.constantFrom("sum", "min", "max", "avg", "count");

const query: fc.Arbitrary<string> = fc.letrec<{ vector: string }>((tie) => ({
  vector: fc.oneof(
    { depthSize: "small" },
    fc.tuple(selector, fc.constantFrom("", " offset 10m", " offset -1m")).map((parts) => parts.join("")),
    fc
      .tuple(functions, selector, fc.constantFrom("15s", "1m", "7m"))
      .map(([name, of, range]) => `${name}_over_time(${of}[${range}])`),
    fc
      .tuple(functions, fc.constantFrom("", " by (host)", " by (dev, host)"), tie("vector"))
      .map(([name, grouping, of]) => `${name}${grouping} (${of})`),
    fc
      .tuple(tie("vector"), fc.constantFrom("+", "*"), tie("vector"))
      .map(([a, operator, b]) => `(${a}) ${operator} (${b})`),
    tie("vector").map((of) => `abs(${of})`),
  ),
})).vector;

it("a range query and an instant query have the values that follow from the definition", async () => {
  const seed = process.env.SEED === undefined ? {} : { seed: Number(process.env.SEED) };
  const range = { startMs: dataStartMs - 60_000, endMs: dataStartMs + 7_500_007, stepMs: 420_001 };
  await fc.assert(
    fc.asyncProperty(query, async (text) => {
      const expression = parse(text);
      const answer = await queryRange(source, text, range);
      for (let timeMs = range.startMs; timeMs <= range.endMs; timeMs += range.stepMs) {
        const expected = [...valuesAt(series, expression, timeMs)].sort();
        const stepped = answer.series.flatMap(({ labels, timestampsMs, values }) => {
          const index = timestampsMs.indexOf(timeMs);
          return index < 0 ? [] : [[labels.key, values[index]!] as const];
        });
        expect(stepped.sort()).toEqual(expected.map(([key, value]) => [key, expect.closeTo(value, 5)]));
      }
      const instant = await queryInstant(source, text, range.endMs - 600_000);
      if (instant.type !== "vector") throw new Error(`expected a vector, got a ${instant.type}`);
      expect(new Map(instant.samples.map(({ labels, value }) => [labels.key, value])).size).toBe(
        valuesAt(series, expression, range.endMs - 600_000).size,
      );
    }),
    { numRuns: seededCount(100, 2_000), ...seed },
  );
});
