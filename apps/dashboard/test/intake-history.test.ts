import { rejectionCauses } from "@mon/store/internal";
import { describe, expect, it } from "vitest";
import { type IntakePoint, POINTS_MAX, withPoint } from "../src/intake/intake-history.ts";
import { adviceFor } from "../src/intake/rejection.ts";

const point = (timeMs: number, samplesPerSecond = 1): IntakePoint => ({
  timeMs,
  samplesPerSecond,
  ackP50Ms: null,
  ackP99Ms: null,
});

describe("the history of a broker's intake", () => {
  it("is bounded, the oldest going first", () => {
    let history: IntakePoint[] = [];
    for (let time = 1; time <= POINTS_MAX + 5; time++) history = withPoint(history, point(time));
    expect(history).toHaveLength(POINTS_MAX);
    expect(history[0]?.timeMs).toBe(6);
  });

  it("does not go back in time", () => {
    expect(withPoint([point(1), point(2)], point(2, 7))).toEqual([point(1), point(2, 7)]);
  });
});

it("translates every cause, and shows the broker's advice for one that it does not know", () => {
  for (const [cause, advice] of rejectionCauses)
    expect(adviceFor({ cause, ...advice }, "zh").remedy, cause).toMatch(/\p{Script=Han}/u);
  expect(adviceFor({ cause: "new", title: "too new", remedy: "wait" }, "zh")).toEqual({
    title: "Too new",
    remedy: "Wait.",
  });
});
