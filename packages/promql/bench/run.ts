// Range queries over an hour of 100 counters in memory, with a sample every 15 seconds.
import { runBenchmark } from "../../../tools/bench/library.ts";
import { Labels, parse, queryRange, type SeriesSource } from "../src/index.ts";

const hourMs = 3_600_000;
const timestampsMs = Float64Array.from({ length: 240 }, (_, i) => (i + 1) * 15_000);
const series = Array.from({ length: 100 }, (_, i) => ({
  labels: Labels.from([
    ["__name__", "requests_total"],
    ["host", `web-${i}`],
    ["zone", `zone-${i % 4}`],
  ]),
  timestampsMs,
  values: timestampsMs.map((atMs) => (atMs / 1_000) * (i + 1)),
}));
const source: SeriesSource = {
  async *select() {
    yield series.map((one) => ({ ...one, timestampsMs: timestampsMs.slice(), values: one.values.slice() }));
  },
};

const sumOfRates = "sum by (zone) (rate(requests_total[5m]))";
const evaluate = (query: string) => async (): Promise<number> => {
  const result = await queryRange(source, query, { startMs: 60_000, endMs: hourMs, stepMs: 60_000 });
  if (result.series.length === 0) throw new Error(`${query} found no series`);
  return series.length * timestampsMs.length;
};

await runBenchmark(import.meta.url, [
  {
    name: "parse/sum-of-rates",
    unit: "queries",
    run: () => Array.from({ length: 100 }, () => parse(sumOfRates)).length,
  },
  { name: "range/selector", unit: "samples", run: evaluate("requests_total") },
  { name: "range/sum-of-rates", unit: "samples", run: evaluate(sumOfRates) },
  { name: "range/topk", unit: "samples", run: evaluate("topk(5, requests_total)") },
]);
