import { expect, it } from "vitest";
import { conditionOf, queryOf } from "../src/alerts/editor/rule-draft.ts";

it.each([
  ['rate(errors{code=~"5..",path="/a>b)"}[5m]) >= 0.5', ">="],
  ["(a or b) / c < -1e3", "<"],
  ["up == 0", "=="],
  ["a > 1 and b > 2", ""],
  ["a or b > 2", ""],
  ["a > bool 1", ""],
  ["a > b", ""],
  ["a # > 1", ""],
])("splits the threshold from %s only if it applies to the whole query", (query, operator) => {
  expect(conditionOf(query).operator).toBe(operator);
  expect(queryOf(conditionOf(query))).toBe(query);
});

it.each([
  ["a or b", "(a or b) > 1"],
  ["a # note", "(a # note\n) > 1"],
])("compares all of %s with the threshold", (expression, query) => {
  expect(queryOf({ expression, operator: ">", threshold: "1" })).toBe(query);
});
