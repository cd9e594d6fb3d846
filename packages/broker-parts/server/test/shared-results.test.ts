import { expect, it } from "vitest";
import { SharedResults } from "../src/services/shared-results.ts";

/** Results that count their computations, each of which takes `tookMs`. */
function counting(tookMs: number) {
  const state = { nowMs: 0, runs: 0, fails: false };
  const results = new SharedResults<number>(() => state.nowMs);
  const compute = async (): Promise<number> => {
    await Promise.resolve();
    if (state.fails) throw new Error("the store is unavailable");
    state.nowMs += tookMs;
    return ++state.runs;
  };
  return { state, get: (key = "last") => results.get(key, compute) };
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

it("computes once for callers that wait together, and again after a second if that is cheap", async () => {
  const { state, get } = counting(5);
  expect(await Promise.all([get(), get()])).toEqual([1, 1]);
  expect(await get("other")).toBe(2);
  expect(await get()).toBe(1);
  state.nowMs += 1_000;
  expect(await get()).toBe(3);
});

it("reuses an expensive result for longer, and renews it without making callers wait", async () => {
  const { state, get } = counting(500);
  await get();
  state.nowMs += 9_000;
  await get();
  await settled();
  expect(state.runs).toBe(1);
  state.nowMs += 1_000;
  expect(await get()).toBe(1);
  await settled();
  expect(await get()).toBe(2);
});

it("reports a failure once the old result is a minute old", async () => {
  const { state, get } = counting(500);
  await get();
  state.fails = true;
  state.nowMs += 30_000;
  expect(await get()).toBe(1);
  await settled();
  state.nowMs += 30_000;
  await expect(get()).rejects.toThrow("the store is unavailable");
});
