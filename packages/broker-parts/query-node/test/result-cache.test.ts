import { Labels } from "@mon/promql";
import { expect, it } from "vitest";
import { type KnownResult, ResultCache } from "../src/results/result-cache.ts";

/** A result without series counts as this many bytes. */
// The key counts too, and has one character.
const unitBytes = 1 + 1_024;
const resultOf = (series: number) =>
  ({ series: Array(series).fill({ labels: Labels.empty, timestampsMs: [] }) }) as unknown as KnownResult;
const kept = (cache: ResultCache) => [..."abcde"].filter((key) => cache.get(key) !== undefined).join("");

function cacheOf(units: number, keys: string): ResultCache {
  const cache = new ResultCache(units * unitBytes);
  for (const key of keys) cache.set(key, resultOf(0));
  return cache;
}

it("evicts the least recently used result", () => {
  const cache = cacheOf(4, "abcd");
  cache.get("a");
  cache.set("e", resultOf(0));
  expect(kept(cache)).toBe("acde");
});

it("does not keep a result of more than a quarter of its bytes, nor the older one of that key", () => {
  const cache = cacheOf(4, "ab");
  cache.set("a", resultOf(1));
  expect(kept(cache)).toBe("b");
});

it("keeps the newest results when it shrinks, and none at a limit of 0", () => {
  const cache = cacheOf(8, "abcde");
  cache.resize(4 * unitBytes);
  expect(kept(cache)).toBe("bcde");
  cache.resize(0);
  cache.set("a", resultOf(0));
  expect([kept(cache), cache.isEnabled]).toEqual(["", false]);
});
