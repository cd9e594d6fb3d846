import { blockMs, Kind } from "@mon/store";
import { expect, it } from "vitest";
import { haveEqualCopies } from "../src/reduced-copies.ts";

function member(timestampsMs: number[], idLow?: number) {
  const series = { name: "load", labels: [], kind: Kind.gauge };
  const numbers = Float64Array.from(timestampsMs);
  const reduced = idLow === undefined ? [] : [{ blockStartMs: 0, idHigh: 1, idLow }];
  return [{ runs: [{ series, timestampsMs: numbers, values: numbers }], reduced }];
}

it.each([
  ["the same chunk", member([0, 9], 1), true],
  ["nothing", [], true],
  ["samples of other blocks", member([-1, blockMs]), true],
  ["another chunk", member([0, 9], 2), false],
  ["samples of the block", member([-1, blockMs - 1]), false],
])("tells whether a reduced block can be folded with a member that has %s", (_, other, isEqual) => {
  expect(haveEqualCopies([member([0, 9], 1), other])).toBe(isEqual);
  expect(haveEqualCopies([other, member([0, 9], 1)])).toBe(isEqual);
});
