import { Labels } from "@mon/promql";
import { StoreError } from "@mon/store";
import { expect, it } from "vitest";
import type { RuleSample } from "../src/evaluate/rule-store.ts";
import { WrittenSeries } from "../src/evaluate/written-series.ts";

function* samplesOf(count: number, built = { count: 0 }): Generator<RuleSample> {
  for (; built.count < count; built.count++)
    yield { labels: Labels.empty.with("instance", `host-${built.count}`), value: 1 };
}

it("builds a large result only as it writes it, and ends the series that the next one lacks", async () => {
  const built = { count: 0 };
  const writes: [built: number, live: number, ended: number][] = [];
  const written = new WrittenSeries({
    async write(part) {
      const ended = part.filter(({ value }) => value === undefined).length;
      writes.push([built.count, part.length - ended, ended]);
    },
  });
  await written.write(samplesOf(9_000, built), 1);
  await written.write(samplesOf(3_000), 2);
  expect(writes.slice(0, 3).map(([count]) => count)).toEqual([3_999, 7_999, 9_000]);
  expect(writes.slice(3).map(([, ...counts]) => counts)).toEqual([
    [3_000, 1_000],
    [0, 4_000],
    [0, 1_000],
  ]);
  expect(written.all).toHaveLength(3_000);
});

it.each([
  ["writes the other parts after a rejection", new Error("rejected"), 3],
  ["stops if the store is unavailable", new StoreError("STORE_UNAVAILABLE", "refused"), 1],
])("%s, and tracks what may have been stored", async (_, error, parts) => {
  let writes = 0;
  const written = new WrittenSeries({
    async write() {
      if (writes++ === 0) throw error;
    },
  });
  await expect(written.write(samplesOf(12_000), 1)).rejects.toBe(error);
  expect([writes, written.all.length]).toEqual([parts, 4_000 * parts]);
});
