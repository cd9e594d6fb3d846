import { expect, it } from "vitest";
import { Labels, queryRange, type SeriesSource } from "../src/index.ts";

const steps = 200;
const timestampsMs = Float64Array.from({ length: steps }, (_, i) => i * 60_000);

async function peakBytes(query: string, seriesCount: number, idLength = 4): Promise<number> {
  const source: SeriesSource = {
    async *select() {
      for (let i = 0; i < seriesCount; i++)
        yield [
          {
            labels: Labels.named("m", [{ name: "id", value: `${i}`.padStart(idLength) }]),
            timestampsMs,
            values: timestampsMs,
          },
        ];
    },
  };
  let [held, peak] = [0, 0];
  const memory = {
    hold(bytes: number) {
      held += bytes;
      peak = Math.max(peak, held);
    },
    release(bytes: number) {
      held -= bytes;
      if (bytes < 0 || held < 0) throw new Error("released memory that was not held");
    },
  };
  await queryRange(source, query, { startMs: 0, endMs: timestampsMs.at(-1)!, stepMs: 60_000 }, { memory });
  expect(held).toBe(0);
  return peak;
}

it.each([
  "sum(rate(m[5m]))",
  "avg(m) / max(m)",
  "rate(m[5m]) < 0",
  "sum(max_over_time(m[10m:1m]))",
  "absent(m)",
  "scalar(m)",
  'count_values("v", m * 0)',
])("the memory of %s does not grow with the series that it reads", async (query) =>
  expect(await peakBytes(query, 100)).toBe(await peakBytes(query, 10)),
);

it.each(["m", "topk(1, m)", "sum(m + m)", "sum(sum by (id) (m))", 'sum(label_join(m, "a", "", "id"))'])(
  "%s is charged for the series that it buffers",
  async (query) => expect(await peakBytes(query, 100)).toBeGreaterThan(100 * steps * 9),
);

it.each(["m", "topk(1, m)", "count(m + m)", "count(sum by (id) (m))", "count(m and on (id) m)"])(
  "%s is charged for long labels",
  async (query) => expect(await peakBytes(query, 100, 20_000)).toBeGreaterThan(100 * 20_000),
);

it("releases the operands of an operator when it has its result", async () => {
  expect(await peakBytes("m + m + m + m + m", 100)).toBe(await peakBytes("m + m", 100));
});

it("reuses the arrays of a query without changing its result or leaking its values", async () => {
  const ask = (query: string, from: number) => {
    const samples = timestampsMs.subarray(from);
    const source: SeriesSource = {
      async *select() {
        yield [{ labels: Labels.named("m", []), timestampsMs: samples, values: samples }];
      },
    };
    return queryRange(source, query, { startMs: 0, endMs: timestampsMs.at(-1)!, stepMs: 60_000 });
  };
  const first = await ask("sum(m)", 0);
  const second = await ask("sum(m)", 150);
  expect(first.series[0]!.values).toEqual(timestampsMs);
  expect(second.series[0]!.values).toEqual(timestampsMs.slice(150));
});
