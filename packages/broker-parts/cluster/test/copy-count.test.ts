import { defaults } from "@mon/hashring/internal";
import { describe, expect, it } from "vitest";
import { countCopies } from "../src/copy-count.ts";
import type { RingState } from "../src/state/cluster-state.ts";

function ringOf(ids: readonly string[], replicationFactor: number): RingState {
  const members = ids.map((id) => ({ id, weight: 1, zone: "" }));
  return { epoch: 1, members, parameters: { ...defaults, replicationFactor } };
}

describe("the count of copies", () => {
  const ring = ringOf(["a", "b", "c"], 2);

  it.each([
    ["all are there", "abc", { wanted: 2, least: 2, missingShare: 0 }],
    ["one of three is gone", "ab", { wanted: 2, least: 1, missingShare: expect.closeTo(2 / 3, 1) }],
    ["two of three are gone", "a", { wanted: 2, least: 0, missingShare: expect.closeTo(1, 5) }],
  ])("when %s", (_, there, count) => {
    expect(countCopies(ring, (id) => there.includes(id))).toEqual(count);
  });

  it("wants no more copies than there are members", () => {
    expect(countCopies(ringOf(["a"], 2), () => true)).toEqual({ wanted: 1, least: 1, missingShare: 0 });
    expect(countCopies(ringOf([], 2), () => true)).toEqual({ wanted: 0, least: 0, missingShare: 0 });
  });
});
