import { describe, expect, it } from "vitest";
import { gridOver, refreshMs } from "../src/charts/step.ts";

const HOUR_MS = 3_600_000;
const nowMs = 1_700_000_001_234;
const last = (durationMs: number, endMs = nowMs) => ({ startMs: endMs - durationMs, endMs });

describe("the grid of a chart", () => {
  it("has no more steps than were asked for, in any range", () => {
    for (const hours of [0.1, 1, 24, 24 * 400]) {
      const { startMs, endMs, stepMs } = gridOver(last(hours * HOUR_MS), 300, nowMs);
      expect((endMs - startMs) / stepMs).toBeLessThanOrEqual(300);
    }
  });

  it("keeps its timestamps as time passes", () => {
    const grid = gridOver(last(300_000), 60, nowMs);
    expect(grid).toEqual({ startMs: 1_699_999_705_000, endMs: 1_700_000_000_000, stepMs: 5_000 });
    expect(gridOver(last(300_000, nowMs + 3_000), 60, nowMs + 3_000)).toEqual(grid);
  });

  it("ends at the present", () => {
    expect(gridOver(last(2 * HOUR_MS, nowMs + HOUR_MS), 300, nowMs).endMs).toBeLessThanOrEqual(nowMs);
  });
});

it("a long range ends with a shorter step, so that it includes the present", () => {
  expect(gridOver(last(168 * HOUR_MS), 300, nowMs)).toMatchObject({ stepMs: HOUR_MS, endMs: nowMs });
});

it("a chart is refreshed each half step, between 2 s and 30 s", () => {
  expect([1_000, 10_000, 300_000].map(refreshMs)).toEqual([2_000, 5_000, 30_000]);
});
