import { expect, it } from "vitest";
import { discountedUse } from "../src/node/heap-use.ts";

it.each([
  ["a heap with little garbage counts as it is", 0.6, 0.5, 0.6],
  ["garbage above a small live heap is discounted", 0.9, 0.55, 0.8],
  ["the discount ends at the garbage that the live heap explains", 0.9, 0.68, 0.83],
  ["a heap that was nearly full after the collection gets no discount", 0.9, 0.8, 0.9],
  ["the discount is at most a tenth, because all growth may be live", 0.98, 0.2, 0.88],
])("%s", (_, use, collectedUse, expected) => {
  expect(discountedUse(use, collectedUse)).toBeCloseTo(expected);
});
