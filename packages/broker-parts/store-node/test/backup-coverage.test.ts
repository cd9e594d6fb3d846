import { expect, it } from "vitest";
import { coverageOf, isLeftToOther, type ScheduleState } from "../src/backups/coverage.ts";

function state(brokerId: string, more: Partial<ScheduleState> = {}): ScheduleState {
  return {
    brokerId,
    everyMs: 100,
    directory: "/backups",
    lastCompleteMs: 50,
    verifiedUntilMs: 30,
    ringId: "r3",
    failure: "",
    ...more,
  };
}

it.each([
  [
    "is older",
    [state("b", { lastCompleteMs: 40 })],
    { restorableUntilMs: 40, unscheduled: [], withoutDirectory: [] },
  ],
  ["was verified earlier", [state("b", { verifiedUntilMs: 20 })], { verifiedUntilMs: 20 }],
  ["is from another ring", [state("b", { ringId: "r2" })], { restorableUntilMs: 0, verifiedUntilMs: 0 }],
  ["is unknown", [state("joining", { everyMs: 0 })], { restorableUntilMs: 0, unscheduled: [] }],
  [
    "is not scheduled",
    [state("b", { everyMs: 0, lastCompleteMs: 0 })],
    { restorableUntilMs: 0, unscheduled: ["b"] },
  ],
  ["is on the data disk", [state("b", { directory: "" })], { withoutDirectory: ["b"] }],
])("the coverage if the second member's backup %s", (_, others, coverage) => {
  expect(coverageOf([state("a"), ...others], { id: "r3", brokerIds: ["a", "b"] })).toMatchObject(coverage);
});

it("any broker's backup covers a shared store", () => {
  const states = [state("a"), state("b", { everyMs: 0, lastCompleteMs: 0 })];
  expect(coverageOf(states, undefined)).toMatchObject({
    restorableUntilMs: 50,
    verifiedUntilMs: 30,
    unscheduled: [],
  });
});

it.each([
  [{}, true],
  [{ brokerId: "c" }, false],
  [{ everyMs: 0 }, false],
  [{ failure: "ENOSPC" }, false],
  [{ isResponding: false }, false],
  [{ isResponding: false, lastCompleteMs: 150 }, true],
])("a shared store is left to a broker with %j: %s", (other, isLeft) => {
  expect(isLeftToOther(state("b"), [{ ...state("a"), isResponding: true, ...other }], 200)).toBe(isLeft);
});
