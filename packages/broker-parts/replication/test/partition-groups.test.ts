import { expect, it, vi } from "vitest";
import { groupPartitions, inCopyOrder, partitionsPerTurn } from "../src/partition-groups.ts";

const at = (hostId: string, hour: number) => ({ hostId, blockStartMs: hour * 3_600_000 });

it("copies the newest day first, and the hours of one host together", async () => {
  expect(await inCopyOrder([at("b", 1), at("a", 2), at("b", 25), at("a", 26), at("b", 27)])).toEqual([
    at("a", 26),
    at("b", 27),
    at("b", 25),
    at("a", 2),
    at("b", 1),
  ]);
});

it("yields to the event loop in both passes over many partitions", async () => {
  const breathe = vi.fn(async () => {});
  const many = Array.from({ length: 3 * partitionsPerTurn }, (_, i) =>
    at(`h${i % 100}`, Math.floor(i / 100)),
  );
  expect(await inCopyOrder(many, breathe)).toHaveLength(many.length);
  expect(breathe).toHaveBeenCalledTimes(6);
});

it("looks only at the partitions that the next group needs", () => {
  const nodeIdsOf = vi.fn(({ hostId }) => [hostId]);
  const groups = groupPartitions([at("a", 1), at("b", 1), at("a", 2), at("a", 3)], nodeIdsOf, 2);
  expect(groups.next().value).toEqual({ nodeIds: ["a"], partitions: [at("a", 1), at("a", 2)] });
  expect(nodeIdsOf).toHaveBeenCalledTimes(3);
  expect(Array.from(groups, ({ partitions }) => partitions)).toEqual([[at("b", 1)], [at("a", 3)]]);
});
