import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { SeriesAllowance } from "../src/read/series-allowance.ts";

it("admits hosts in order while their series fit, a larger one alone, and the next after a failure", async () => {
  const allowance = new SeriesAllowance(10);
  const inside = new Set<number>();
  const together: number[][] = [];
  const read = (series: number) =>
    allowance.run(series, async (admitted) => {
      await admitted();
      await admitted();
      inside.add(series);
      together.push([...inside]);
      await nextTurn();
      inside.delete(series);
      if (series === 50) throw new Error("failed");
    });
  const narrow = allowance.run(1_000, async () => inside.size);
  const outcomes = await Promise.allSettled([4, 6, 50, 3].map(read));
  expect(together).toEqual([[4], [4, 6], [50], [3]]);
  expect(outcomes.map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "rejected", "fulfilled"]);
  expect(await narrow).toBe(0);
});
