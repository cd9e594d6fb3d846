import { expect, test } from "vitest";
import { countRounds, exitCodeOf, planOf, sumFaults } from "../chaos/driver.ts";

type Outcome = "ok" | "invalid" | "failed";

const judge = {
  failureOf: (outcome: Outcome) => (outcome === "failed" ? "a report was lost" : undefined),
  isValid: (outcome: Outcome) => outcome !== "invalid",
};
const good = (count: number): Outcome[] => Array.from({ length: count }, () => "ok");

test.each<[string, Outcome[], number]>([
  ["one invalid round in ten", [...good(9), "invalid"], 0],
  ["one invalid round in nine", [...good(8), "invalid"], 1],
  ["one failed round", [...good(99), "failed"], 1],
])("the exit code of a run with %s", (_, outcomes, code) => {
  expect(exitCodeOf(countRounds(outcomes, judge))).toBe(code);
});

test("a run without rounds is refused", () => {
  expect(() => planOf({ rounds: "0", json: false }, 1)).toThrow(/^expected --rounds to be .*, got 0$/);
});

test("faults are added up by kind", () => {
  expect(sumFaults([{ faults: { kill: 1, cut: 2 } }, { faults: { kill: 3 } }])).toEqual({ kill: 4, cut: 2 });
});
