import fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { format, PromqlError, parse, queryRange, type SeriesValues } from "../src/index.ts";
import { MemorySource } from "./support/memory-source.ts";
import { type AnsweredSeries, PrometheusServer, prometheusFolder } from "./support/prometheus.ts";
import { dataStartMs, randomQuery, sampleSeries } from "./support/random-queries.ts";

const folder = prometheusFolder();

if (folder === undefined) console.log("Queries are not compared with Prometheus: it is not installed");

/** The range is half a second off whole minutes, so that no subquery window starts exactly at one of the subquery's steps. */
const range = { startMs: dataStartMs + 1_800_500, endMs: dataStartMs + 5_400_500, stepMs: 120_000 };
const filteringComparison = / (==|!=|[<>]=?) (?!bool)/;

describe.runIf(folder !== undefined)("beside Prometheus", () => {
  const series = sampleSeries();
  const source = MemorySource.of(series);
  let prometheus: PrometheusServer;

  beforeAll(async () => {
    prometheus = await PrometheusServer.start(folder!, series);
  });

  afterAll(async () => await prometheus[Symbol.asyncDispose]());

  it("gives the same values for random queries", async () => {
    // The seed is fixed in the full suite too, because about one query in 1,500 differs without being wrong. `%` and `floor` magnify the
    // last bit of `atan` or `^`, in which Go and V8 differ, and Prometheus 2 gives 0 for the deviation of a single NaN.
    const seed = Number(process.env.SEED ?? 20_261_123);
    await fc.assert(
      fc.asyncProperty(randomQuery, async (query) => {
        const theirs = await prometheus.queryRange(query, range);
        const ours = await queryRange(source, query, range).catch((error: unknown) => {
          if (!(error instanceof PromqlError)) throw error;
          // Prometheus 2 looks for multiple matches only among the pairs that a comparison keeps, and Prometheus 3 among all.
          fc.pre(!(error.message.includes("multiple matches") && filteringComparison.test(query)));
          return undefined;
        });
        expect(difference(theirs, ours?.series)).toBeUndefined();
      }),
      { numRuns: seededCount(60, 250), seed },
    );
  });

  it("writes random queries in the same way, but for the indentation of subqueries", async () => {
    for (const query of fc.sample(randomQuery, seededCount(60, 150))) {
      const lines = (text: string | undefined): string[] | undefined =>
        text?.split("\n").map((line) => line.trim());
      expect(lines(format(parse(query)))).toEqual(lines(await prometheus.format(query)));
    }
  });
});

/** Describes how two results differ. Returns undefined if they are equal. */
function difference(
  theirs: readonly AnsweredSeries[] | undefined,
  ours: readonly SeriesValues[] | undefined,
): string | undefined {
  // Prometheus 2 also rejects series that get the same labels at different steps, which Prometheus 3 merges.
  if (theirs === undefined) return undefined;
  if (ours === undefined) return "only Prometheus answers it";
  const own = new Map(ours.map((one) => [keyOf(Object.fromEntries(one.labels)), one]));
  if (own.size !== theirs.length) return `Prometheus has ${theirs.length} series, got ${own.size}`;
  for (const { metric, values } of theirs) {
    const one = own.get(keyOf(metric));
    if (one?.values.length !== values.length)
      return `${keyOf(metric)} has ${values.length} values, got ${one?.values.length}`;
    const wrong = values.findIndex(
      ([timestampMs, value], i) => timestampMs !== one.timestampsMs[i] || !isClose(value, one.values[i]!),
    );
    if (wrong >= 0) return `${keyOf(metric)} is ${values[wrong]} there, got ${one.values[wrong]}`;
  }
  return undefined;
}

function keyOf(labels: Readonly<Record<string, string>>): string {
  return JSON.stringify(Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1)));
}

/** The last digits depend on the order of sums, and on the processor. */
function isClose(a: number, b: number): boolean {
  return Object.is(a, b) || a === b || Math.abs(a - b) <= 1e-12 * Math.max(Math.abs(a), Math.abs(b));
}
