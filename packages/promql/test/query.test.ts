import { describe, expect, it } from "vitest";
import { explain } from "../src/evaluate/explain.ts";
import { Labels, PromqlError, queryInstant, queryRange, type SeriesSource } from "../src/index.ts";
import { MemorySource, stale } from "./support/memory-source.ts";

function sourceOf(series: Record<string, readonly number[]>): MemorySource {
  const source = new MemorySource();
  for (const [name, values] of Object.entries(series)) {
    const labels = Labels.from([["__name__", name]]);
    for (const [i, value] of values.entries()) source.add(labels, i * 60_000, value);
  }
  return source;
}

const minutes = (count: number) => ({ startMs: 0, endMs: count * 60_000, stepMs: 60_000 });

describe("a range query", () => {
  it("has a value at each step up to the end, and none after a stale marker", async () => {
    const { series } = await queryRange(sourceOf({ up: [1, 2, stale, 4] }), "up", minutes(4));
    expect([...series[0]!.timestampsMs]).toEqual([0, 60_000, 180_000, 240_000]);
    expect([...series[0]!.values]).toEqual([1, 2, 4, 4]);
  });

  it("ranks series at each step, with a k that changes", async () => {
    const steps = Array.from({ length: 150 }, (_, step) => step);
    const all = steps.slice(0, 80).map((i) => [`s${i}`, steps.map((step) => (i + 7 * step) % 80)] as const);
    const source = sourceOf({ ...Object.fromEntries(all), k: steps.map((step) => step % 70) });
    const { series } = await queryRange(source, 'bottomk(scalar(k), {__name__=~"s.*"})', minutes(149));
    expect(new Map(series.map(({ labels, values }) => [labels.get("__name__"), [...values]]))).toEqual(
      new Map(all.map(([name, values]) => [name, values.filter((value, step) => value < step % 70)])),
    );
  });

  it("leaves out the sample at the start of a window", async () => {
    const { series } = await queryRange(
      sourceOf({ up: [1, 1, 1, 1] }),
      "count_over_time(up[1m])",
      minutes(3),
    );
    expect([...series[0]!.values]).toEqual([1, 1, 1, 1]);
  });
});

describe("reused memory", () => {
  it("does not hold the samples of a range vector that is the result", async () => {
    const result = await queryInstant(sourceOf({ a: [1, 2], b: [3, 4] }), '{__name__=~"a|b"}[5m]', 60_000);
    expect(result).toMatchObject({
      series: [{ values: Float64Array.of(1, 2) }, { values: Float64Array.of(3, 4) }],
    });
  });

  it("starts without the values of the series that an aggregation has consumed", async () => {
    const { series } = await queryRange(sourceOf({ up: [5, 5] }), 'count_values("v", sum(up))', minutes(1));
    expect([...series[0]!.values]).toEqual([1, 1]);
  });
});

describe("a budget", () => {
  const source = sourceOf({ up: [1, 2, 3] });
  const codeOf = (query: Promise<unknown>): Promise<string> =>
    query.then(
      () => "none",
      (error: unknown) => (error instanceof PromqlError ? error.code : "another"),
    );

  it.each(["sum_over_time(vector(1)[100y:1ms])", "vector(time())[100y:1ms]"])(
    "ends %s before memory is taken for it",
    async (query) => {
      expect(await codeOf(queryInstant(source, query, 1e15))).toBe("PROMQL_TOO_LARGE");
    },
  );

  it("bounds samples and series", async () => {
    expect(await codeOf(queryRange(source, "up", minutes(2), { samplesMax: 5 }))).toBe("PROMQL_TOO_LARGE");
    expect(await codeOf(queryRange(source, "up", minutes(2), { samplesMax: 6 }))).toBe("none");
    const two = sourceOf({ up: [1], down: [1] });
    expect(await codeOf(queryInstant(two, '{__name__=~".+"}', 0, { seriesMax: 1 }))).toBe("PROMQL_TOO_LARGE");
  });

  it("lets the event loop run in the middle of one series, where a query can be cancelled", async () => {
    const stop = new AbortController();
    let breaths = 0;
    const breathe = async (): Promise<void> => {
      if (++breaths === 3) stop.abort(new Error("enough"));
    };
    const long = queryRange(
      source,
      "sum_over_time(vector(1)[1h:1s])",
      { startMs: 0, endMs: 36_000_000, stepMs: 1_000 },
      {
        breathe,
        signal: stop.signal,
      },
    );
    await expect(long).rejects.toMatchObject({ name: "AbortError", cause: new Error("enough") });
    expect(breaths).toBe(3);
  });
});

describe("explain", () => {
  it("says what each selector reads, with the source's estimate", async () => {
    const source: SeriesSource = {
      // biome-ignore lint/correctness/useYield: nothing is to be read
      async *select() {
        throw new Error("samples were read");
      },
      estimate: async () => ({ series: 3, samples: 60 }),
    };
    const range = { startMs: 3_600_000, endMs: 7_200_000, stepMs: 60_000 };
    expect(await explain(source, "rate(a[5m] offset 1m) / max_over_time(b[10m:5m])", range)).toEqual([
      { selector: "a[5m] offset 1m", afterMs: 3_240_000, untilMs: 7_140_000, series: 3, samples: 60 },
      { selector: "b", afterMs: 3_000_000, untilMs: 7_200_000, series: 3, samples: 60 },
    ]);
  });
});
