import { expect, it } from "vitest";
import { Readiness, type ScraperState } from "../src/scrape/readiness.ts";

function setUp() {
  let nowMs = 0;
  const readiness = new Readiness(() => nowMs);
  return (atMs: number, discovery: ScraperState["discovery"], hasShare: boolean): boolean => {
    nowMs = atMs;
    return readiness.problem({ discovery, hasShare }) === undefined;
  };
}

it("is ready five seconds after it has its targets and its share, and then stays ready", () => {
  const isReadyAt = setUp();
  expect(isReadyAt(0, "pending", true)).toBe(false);
  expect(isReadyAt(10_000, "complete", false)).toBe(false);
  expect(isReadyAt(20_000, "complete", true)).toBe(false);
  expect(isReadyAt(24_000, "complete", true)).toBe(false);
  expect(isReadyAt(25_000, "failing", false)).toBe(true);
});

it("waits two minutes for a source that fails", () => {
  const isReadyAt = setUp();
  const timesMs = [0, 119_000, 120_000, 125_000];
  expect(timesMs.map((atMs) => isReadyAt(atMs, "failing", true))).toEqual([false, false, false, true]);
});
