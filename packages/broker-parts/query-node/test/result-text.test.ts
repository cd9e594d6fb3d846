import { Labels, type SeriesValues } from "@mon/promql";
import { histogramRuns } from "@mon/promql/histograms";
import { formatNumber, type QueryValue } from "@mon/promql/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import { histogramOf } from "../../../../tools/harness/histograms.ts";
import { JsonBuffer } from "../src/results/json-buffer.ts";
import { resultText } from "../src/results/result-text.ts";

it("writes each number as formatNumber does", () => {
  const decimal = fc
    .tuple(fc.maxSafeInteger(), fc.integer({ min: 1, max: 16 }), fc.nat(5))
    .map(([integer, digits, decimals]) => (integer % 10 ** digits) / 10 ** decimals);
  const edges = [
    0, -0, 0.001, 0.0005, 1, 10, 1e6, 1_000_001.01, 999_999.999, 999_999_999_999.999, 1e12, 1e21,
  ];
  const property = fc.property(fc.array(fc.oneof(decimal, fc.double()), { size: "+1" }), (numbers) => {
    const json = new JsonBuffer();
    for (const number of numbers) {
      json.number(number);
      json.ascii(" ");
    }
    expect(json.take().toString()).toBe(numbers.map((number) => `${formatNumber(number)} `).join(""));
  });
  fc.assert(property, { seed: Number(process.env.SEED ?? 20261226), numRuns: 200, examples: [[edges]] });
});

it("writes a large matrix in pieces that stay intact while later ones are written", () => {
  const long = Float64Array.from({ length: 8_000 }, (_, i) => 1_700_000_000_000 + 1_001 * i);
  const series: SeriesValues[] = [long, long, Float64Array.of(-1_500, 0), new Float64Array(0)].map(
    (timestampsMs, index) => ({
      labels: Labels.from([["city", `"Zürich" ${"€".repeat(2_000 * index)}`]]),
      timestampsMs,
      values: timestampsMs.map((_, i) => i / (index + 2)),
    }),
  );
  const result = { type: "matrix", series, warnings: [], infos: [], samplesUsed: 0 } as const;
  const pieces = [...(resultText(result, 0, Number.POSITIVE_INFINITY) as Iterable<Uint8Array>)];
  expect(pieces.length).toBeGreaterThan(2);
  expect(Buffer.concat(pieces).toString()).toBe(
    JSON.stringify({
      resultType: "matrix",
      result: series.map(({ labels, timestampsMs, values }) => ({
        metric: Object.fromEntries(labels),
        values: Array.from(values, (value, i) => [timestampsMs[i]! / 1_000, `${value}`]),
      })),
    }),
  );
});

it("writes native histograms as Prometheus does", () => {
  const resultOf = (value: QueryValue): unknown =>
    JSON.parse(
      Buffer.concat([
        ...resultText({ ...value, warnings: [], infos: [], samplesUsed: 0 }, 1_500, 10),
      ]).toString(),
    ).result;
  const labels = Labels.empty;
  const histogram = histogramOf({ 0: 1, 1: 0 }, { negative: { 2: 2 }, zeroCount: 3, zeroThreshold: 0.75 });
  const buckets = [
    [1, "-4", "-2", "2"],
    [3, "-0.75", "0.75", "3"],
    [0, "0.75", "1", "1"],
  ];
  expect(resultOf({ type: "vector", samples: [{ labels, value: Number.NaN, histogram }] })).toEqual([
    { metric: {}, histogram: [1.5, { count: "6", sum: "12", buckets }] },
  ]);

  const histograms = histogramRuns([
    { timestampMs: 1_000, histogram: histogramOf({}) },
    { timestampMs: 2_000, histogram: histogramOf({ 0: 1, 1: 2 }, { customBounds: [5] }) },
  ]);
  const series = [Float64Array.of(), Float64Array.of(3_000)].map((values) => ({
    labels,
    timestampsMs: values,
    values,
    histograms,
  }));
  const expected = [
    [1, { count: "0", sum: "0" }],
    [
      2,
      {
        count: "3",
        sum: "6",
        buckets: [
          [3, "-Inf", "5", "1"],
          [0, "5", "+Inf", "2"],
        ],
      },
    ],
  ];
  expect(resultOf({ type: "matrix", series })).toEqual([
    { metric: {}, histograms: expected },
    { metric: {}, histograms: expected, values: [[3, "3000"]] },
  ]);
});
