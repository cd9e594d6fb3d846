import { expect, it } from "vitest";
import { DescriptorBudget } from "../src/ports/descriptor-budget.ts";

it.each([
  [100, 50],
  [256, 128],
  [1_024, 896],
  [4_096, 3_584],
  [65_536, 64_512],
  [undefined, Number.POSITIVE_INFINITY],
])("with a limit of %s open files, clients get %s", (limit, max) => {
  const budget = new DescriptorBudget(() => limit);
  budget.refresh();
  expect(budget.max).toBe(max);
});

it("follows a change of the limit, and keeps the last one while it cannot be read", () => {
  const limits = [1_024, 256, undefined];
  const budget = new DescriptorBudget(() => limits.shift());
  const seen = Array.from({ length: 96 }, () => {
    budget.refresh();
    return budget.limit;
  });
  expect(seen).toEqual([...Array(32).fill(1_024), ...Array(64).fill(256)]);
});
