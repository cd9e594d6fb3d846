import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { autoStep, formatAge, formatDuration, parseDuration } from "../src/time.ts";
import { property } from "./support/seed.ts";

const now = Date.UTC(2026, 10, 23, 17, 26);
const usage = expect.objectContaining({ code: "MONCTL_USAGE" });

describe("a duration", () => {
  it.each([
    ["500ms", 500],
    ["10s", 10_000],
    ["1.5m", 90_000],
    ["1h30m", 5_400_000],
    ["7d", 604_800_000],
    ["1y", 31_536_000_000],
    ["1 s", 1_000],
    ["2w", 1_209_600_000],
  ])("%s is %i ms", (text, durationMs) => {
    expect(parseDuration(text, "--step")).toBe(durationMs);
  });

  it.each(["", "5", "0s", "-1s", "1  s", "s", "1M", "1e3s", "99999999999999w"])(
    "%j is refused by name",
    (text) => {
      expect(() => parseDuration(text, "--step")).toThrow(usage);
      expect(() => parseDuration(text, "--step")).toThrow("--step");
    },
  );

  it.each([
    [0, "0ms"],
    [999, "999ms"],
    [1_000, "1s"],
    [3_270, "3.2s"],
    [59_999, "59s"],
    [60_000, "1m"],
    [245_000, "4m 5s"],
    [3_723_000, "1h 2m"],
    [183_600_000, "2d 3h"],
  ])("of %i ms is written %s", (durationMs, text) => {
    expect(formatDuration(durationMs)).toBe(text);
  });
});

it.each([
  [now - 5_000, "5s ago"],
  [now + 90_000, "in 1m 30s"],
  [0, "never"],
])("the age of instant %i is told as %s", (instantMs, text) => {
  expect(formatAge(instantMs, now)).toBe(text);
});

describe("the automatic step", () => {
  it("gives at most 240 distances over any range", () => {
    fc.assert(
      fc.property(fc.integer({ min: 0, max: 10 * 365 * 86_400_000 }), (rangeMs) => {
        const stepMs = autoStep(rangeMs);
        expect(stepMs).toBeGreaterThanOrEqual(1_000);
        expect(stepMs % 1_000).toBe(0);
        expect(rangeMs / stepMs).toBeLessThanOrEqual(240);
      }),
      property,
    );
  });

  it("is 15 seconds for an hour", () => {
    expect(autoStep(3_600_000)).toBe(15_000);
  });
});
