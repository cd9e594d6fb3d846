import { describe, expect, it } from "vitest";
import { formatHistogram, parseHistogram, parseHistogramSequence } from "../src/histogram/notation.ts";
import { histogramRuns, histogramSamples, populatedBuckets } from "../src/histograms.ts";
import {
  format,
  Labels,
  mergeSeries,
  parse,
  queryInstant,
  queryRange,
  type SeriesSamples,
} from "../src/index.ts";
import { MemorySource } from "./support/memory-source.ts";

/** Returns the series h{i="0"}, h{i="1"} and so on, with one sample a minute. */
function sourceOf(...series: string[][]): MemorySource {
  const source = new MemorySource();
  for (const [i, items] of series.entries()) {
    const labels = Labels.empty.with("__name__", "h").with("i", `${i}`);
    for (const [minute, histogram] of items.flatMap((item) => [...parseHistogramSequence(item)]).entries())
      source.add(labels, minute * 60_000, histogram);
  }
  return source;
}

async function textsOf(source: MemorySource, query: string, minute = 0): Promise<string[]> {
  const result = await queryInstant(source, query, minute * 60_000);
  if (result.type !== "vector") throw new Error(`expected a vector, got a ${result.type}`);
  return result.samples.map(({ value, histogram }) => (histogram ? formatHistogram(histogram) : `${value}`));
}

describe("native histograms", () => {
  it.each([
    [1, -1, "0.7071067811865475"],
    [3, -1, "0.9170040432046711"],
    [-4, 1, "65536"],
    [0, 1_024, `${Number.MAX_VALUE}`],
    [0, 1_025, "Infinity"],
  ])("of schema %d end bucket %d at %s, as in Prometheus", (schema, index, bound) => {
    const [bucket] = populatedBuckets(parseHistogram(`{{schema:${schema} offset:${index} buckets:[1]}}`));
    expect(`${bucket!.upper}`).toBe(bound);
  });

  it.each(["sum(h)", 'h{i="0"} + on () h{i="1"}', 'h{i="1"} + on () h{i="0"}'])(
    "are added by %s at the lower resolution, with a zero bucket that divides no other",
    async (query) => {
      const source = sourceOf(
        ["{{count:7 buckets:[1 2] n_buckets:[4]}}"],
        ["{{schema:1 count:56 z_bucket:8 z_bucket_w:0.75 offset:1 buckets:[16 32]}}"],
      );
      expect(await textsOf(source, query)).toEqual(["{count:63, sum:0, [-1,1]:13, (1,2]:50}"]);
    },
  );

  it.each([
    ["{{count:9 buckets:[1 8]}}", 1],
    ["{{count:9 offset:1 buckets:[9]}}", 1],
    ["{{schema:1 count:9 buckets:[4 5]}}", 1],
    ["{{schema:-1 count:9 buckets:[4 5]}}", 0],
    ["{{count:9 z_bucket:4 z_bucket_w:1 offset:1 buckets:[5]}}", 0],
    ["{{count:9 z_bucket:4 z_bucket_w:0.75 buckets:[2 3]}}", 1],
  ])("that become %s have %d counter resets", async (next, resets) => {
    expect(await textsOf(sourceOf(["{{count:4 buckets:[2 2]}}", next]), "resets(h[5m])", 1)).toEqual([
      `${resets}`,
    ]);
  });

  it("keep the trim operators when a query is formatted", () => {
    expect(format(parse("h</2>/on(i)x"))).toBe("h </ 2 >/ on (i) x");
  });

  it("are merged by time, and win over floats and over histograms with a lower count", () => {
    const piece = (floatsMs: number[], count: number, histogramsMs: number[]): SeriesSamples => ({
      labels: Labels.empty,
      timestampsMs: Float64Array.from(floatsMs),
      values: Float64Array.from(floatsMs),
      histograms: histogramRuns(
        histogramsMs.map((timestampMs) => ({ timestampMs, histogram: parseHistogram(`{{count:${count}}}`) })),
      ),
    });
    const pieces = [piece([2, 5], 10, [1, 3]), piece([], 20, [2, 3])];
    for (const { values, histograms } of [mergeSeries(pieces), mergeSeries(pieces.toReversed())]) {
      expect([...values]).toEqual([5]);
      expect(Array.from(histogramSamples(histograms), ({ histogram }) => histogram.count)).toEqual([
        10, 20, 20,
      ]);
    }
  });
});

describe("a query of 50 series with 100 buckets at 50 steps", () => {
  const step = `{{count:100 buckets:[${"1 ".repeat(100)}]}}`;
  const source = sourceOf(...Array.from({ length: 50 }, () => [`${step}+${step}x50`]));
  const range = { startMs: 60_000, endMs: 50 * 60_000, stepMs: 60_000 };
  const allBytes = 50 * 100 * 50 * 8;

  async function peakBytesOf(query: string): Promise<number> {
    let [held, peak] = [0, 0];
    const hold = (bytes: number): void => {
      held += bytes;
      peak = Math.max(peak, held);
      if (held < 0) throw new Error("the query released more than it held");
    };
    await queryRange(source, query, range, { memory: { hold, release: (bytes) => hold(-bytes) } });
    expect(held).toBe(0);
    return peak;
  }

  it.each(["h", "rate(h[5m]) * 2", "sum(h + h)", "histogram_stddev(sum by (i) (h))"])(
    "counts the memory of all buckets for %s",
    async (query) => {
      expect(await peakBytesOf(query)).toBeGreaterThan(allBytes);
    },
  );

  it.each([
    "sum(rate(h[5m]))",
    "histogram_quantile(0.9, rate(h[5m]))",
    "histogram_stddev(h)",
    "avg(sum_over_time(h[3m:]))",
  ])("holds only a few series for %s", async (query) => {
    expect(await peakBytesOf(query)).toBeLessThan(allBytes / 5);
  });

  it("counts buckets against the limit on samples", async () => {
    await expect(
      queryRange(source, "count_over_time(h[5m])", range, { samplesMax: 100_000 }),
    ).rejects.toMatchObject({ code: "PROMQL_TOO_LARGE" });
  });
});
