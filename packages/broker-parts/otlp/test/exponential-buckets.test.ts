import { Labels, queryInstant, type SeriesSource } from "@mon/promql";
import { AggregationTemporality } from "@mon/proto/internal";
import fc from "fast-check";
import { expect, it } from "vitest";
import { type MetricInit, nowMs, requestOf, timeUnixNano, translated } from "./support/requests.ts";

/** The index of the bucket that holds a positive value. */
function indexOf(value: number, scale: number): number {
  return Math.ceil(Math.log2(value) * 2 ** scale) - 1;
}

/** What an SDK exports of some observations. */
function histogram(values: readonly number[], scale: number, name = "wait", unit = "s"): MetricInit {
  const bucketsOf = (magnitudes: readonly number[]) => {
    if (magnitudes.length === 0) return {};
    const indexes = magnitudes.map((value) => indexOf(value, scale));
    const offset = Math.min(...indexes);
    const bucketCounts = Array<bigint>(Math.max(...indexes) - offset + 1).fill(0n);
    for (const index of indexes) bucketCounts[index - offset]!++;
    return { offset, bucketCounts };
  };
  const point = {
    timeUnixNano,
    scale,
    sum: 0,
    count: BigInt(values.length),
    zeroCount: BigInt(values.filter((value) => value === 0).length),
    positive: bucketsOf(values.filter((value) => value > 0)),
    negative: bucketsOf(values.filter((value) => value < 0).map(Math.abs)),
  };
  const value = { aggregationTemporality: AggregationTemporality.CUMULATIVE, dataPoints: [point] };
  return { name, unit, data: { case: "exponentialHistogram", value } };
}

/** The result of `histogram_quantile` over the sum of one histogram for each sender. */
async function quantileOf(share: number, senders: readonly MetricInit[]): Promise<number> {
  const series = senders
    .flatMap((metric, i) => translated(requestOf([{ "service.instance.id": `s${i}` }, [metric]])).points)
    .flatMap(({ samples }) => samples.filter(({ name }) => name.endsWith("_bucket")))
    .map(({ labels, value }) => ({
      labels: Labels.of(labels),
      timestampsMs: Float64Array.of(nowMs),
      values: Float64Array.of(value),
    }));
  const source: SeriesSource = {
    async *select() {
      yield series;
    },
  };
  const result = await queryInstant(source, `histogram_quantile(${share}, sum by (le) (bucket))`, nowMs);
  expect([...result.warnings, ...result.infos]).toEqual([]);
  return result.type === "vector" ? result.samples[0]!.value : Number.NaN;
}

function samplesOf(
  metric: MetricInit,
  options: Parameters<typeof translated>[1] = {},
): Record<string, number> {
  return translated(requestOf([{ "service.instance.id": "a" }, [metric]]), options).samples;
}

function boundsOf(metric: MetricInit, options: Parameters<typeof translated>[1] = {}): number[] {
  return Object.keys(samplesOf(metric, options))
    .flatMap((series) => /le="([-\d.]+)"/.exec(series)?.[1] ?? [])
    .map(Number);
}

it("keeps each quantile of a sum of senders within one bucket of the true one", async () => {
  // From 0.1 ms to 1,000 s, inside the default range for seconds.
  const magnitude = fc
    .integer({ min: -13_000, max: 9_900 })
    .map((exponent) => 2 ** ((exponent + 0.3) / 1_000));
  const value = fc.oneof(
    { arbitrary: magnitude, weight: 12 },
    { arbitrary: magnitude.map((positive) => -positive), weight: 2 },
    { arbitrary: fc.constant(0), weight: 1 },
  );
  const sender = fc.record({
    scale: fc.integer({ min: -1, max: 6 }),
    values: fc.array(value, { minLength: 1, maxLength: 30 }),
  });
  const share = fc.integer({ min: 1, max: 1_000 }).map((permille) => permille / 1_000);
  const property = fc.asyncProperty(
    fc.array(sender, { minLength: 1, maxLength: 4 }),
    share,
    async (senders, q) => {
      const all = senders.flatMap(({ values }) => values).sort((a, b) => a - b);
      const exact = all[Math.ceil(q * all.length) - 1]!;
      const estimate = await quantileOf(
        q,
        senders.map(({ values, scale }) => histogram(values, scale)),
      );
      if (exact === 0) {
        expect(Math.abs(estimate)).toBeLessThanOrEqual(2 ** -14);
        return;
      }
      const doublingsPerBucket = 2 ** -Math.min(2, ...senders.map(({ scale }) => scale));
      expect(Math.abs(Math.log2(estimate / exact))).toBeLessThanOrEqual(doublingsPerBucket + 1e-9);
    },
  );
  const { SEED } = process.env;
  await fc.assert(property, { numRuns: 150, ...(SEED === undefined ? {} : { seed: Number(SEED) }) });
});

it("gives all senders of a metric the same bounds, and about 100 series", () => {
  const bounds = boundsOf(histogram([], 20));
  expect([bounds[0], bounds[1], bounds.at(-1)]).toEqual([0, 2 ** -14, 1_024]);
  expect(boundsOf(histogram([0.01, 100], -3))).toEqual(bounds);
  expect(boundsOf(histogram([3], 8, "wait_seconds", ""))).toEqual(bounds);
  expect(Object.keys(samplesOf(histogram([1e-20, 1, 2], 2)))).toHaveLength(101);
  expect(boundsOf(histogram([], 2, "size", "By")).at(-1)).toBe(2 ** 30);
});

it("lowers no count when a sender lowers its scale", () => {
  const values = [0.011, 0.3, 0.35, 5];
  for (let scale = 3; scale > -4; scale--) {
    const after = samplesOf(histogram(values, scale - 1));
    const before = Object.entries(samplesOf(histogram(values, scale)));
    expect(before.filter(([series, count]) => after[series]! < count)).toEqual([]);
  }
});

it("rejects observations outside the range, and uses a configured range at a scale that fits", () => {
  const metric = histogram([1, 86_400], 2, "backup.duration");
  expect(translated(requestOf([{}, [metric]])).rejections).toEqual([
    ["histogram_out_of_range", 1, expect.stringContaining("outside 0.00006103515625 to 1024")],
  ]);
  const histogramRanges = [{ metric: "backup.*", min: 0.5, max: 2 ** 40 }];
  expect(translated(requestOf([{}, [metric]]), { histogramRanges }).rejections).toEqual([]);
  const bounds = boundsOf(metric, { histogramRanges });
  expect([bounds.length, ...bounds.slice(0, 4), bounds.at(-1)]).toEqual([
    84,
    0,
    0.5,
    Math.SQRT1_2,
    1,
    2 ** 40,
  ]);
});

it("mirrors the bounds down to the empty one below the lowest negative observation", () => {
  expect(Object.entries(samplesOf(histogram([-1.9, -1.5], 2))).slice(0, 3)).toEqual([
    ['wait_seconds_bucket{instance="a",le="-2"}', 0],
    ['wait_seconds_bucket{instance="a",le="-1.681792830507429"}', 1],
    [`wait_seconds_bucket{instance="a",le="${-Math.SQRT2}"}`, 2],
  ]);
});
