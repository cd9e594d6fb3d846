import { create } from "@bufbuild/protobuf";
import { GetRaftStatusResponseSchema } from "@mon/proto";
import { describe, expect, it } from "vitest";
import { type ClusterPoint, pointFromRaft } from "../src/cluster/cluster-history.ts";

/** Readings that are one second apart. */
function historyOf(looks: readonly (readonly [term: bigint, committed: bigint])[]): ClusterPoint[] {
  const points: ClusterPoint[] = [];
  for (const [at, [term, committed]] of looks.entries()) {
    const raft = create(GetRaftStatusResponseSchema, { term, committed });
    points.push(pointFromRaft(raft, (at + 1) * 1_000, points.at(-1)));
  }
  return points;
}

describe("the history of Raft", () => {
  it("counts the terms that began since the first reading, and records when the last one began", () => {
    const points = historyOf([
      [7n, 0n],
      [7n, 0n],
      [9n, 0n],
      [9n, 0n],
    ]);
    expect(points.map(({ elections }) => elections)).toEqual([0, 0, 2, 2]);
    expect(points.map(({ electedAtMs }) => electedAtMs)).toEqual([null, null, 3_000, 3_000]);
  });

  it("has the rate of commits, and none across a restart", () => {
    const rates = historyOf([
      [1n, 10n],
      [1n, 14n],
      [1n, 3n],
    ]).map((point) => point.commitsPerSecond);
    expect(rates).toEqual([null, 4, null]);
  });

  it("does not count elections when a broker with an unusable log reports term 0", () => {
    expect(
      historyOf([
        [7n, 1n],
        [0n, 0n],
        [7n, 1n],
      ]).map(({ elections }) => elections),
    ).toEqual([0, 0, 0]);
  });
});
