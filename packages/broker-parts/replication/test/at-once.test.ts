import { expect, it } from "vitest";
import { atOnce } from "../src/at-once.ts";

it("works on all items in order, at most the limit at a time", async () => {
  const begun: number[] = [];
  let underWay = 0;
  let most = 0;
  await atOnce(3, [1, 2, 3, 4, 5, 6, 7], async (item) => {
    begun.push(item);
    most = Math.max(most, ++underWay);
    await new Promise((resolve) => setImmediate(resolve));
    underWay--;
  });
  expect([begun, most]).toEqual([[1, 2, 3, 4, 5, 6, 7], 3]);
});

it("begins nothing after a failure, and throws it when those under way have ended", async () => {
  const ended: number[] = [];
  const failing = atOnce(2, [1, 2, 3, 4], async (item) => {
    if (item === 1) throw new Error("one");
    await new Promise((resolve) => setImmediate(resolve));
    ended.push(item);
  });
  await expect(failing).rejects.toThrow("one");
  expect(ended).toEqual([2]);
});
