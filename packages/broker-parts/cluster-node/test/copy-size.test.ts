import { emptyClusterState, type RingState } from "@mon/cluster";
import { expect, it } from "vitest";
import { CopySize } from "../src/copies/copy-size.ts";

/** 5,000 partitions, of which the first fifth is ten times as large as the rest: 14 MB in all. */
function estimator(ring?: RingState): { size: CopySize; reads: () => number } {
  let reads = 0;
  let seed = 1;
  const random = (): number => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed / 2_147_483_647;
  };
  const store = {
    hosts: async () => [],
    async *partitions() {
      for (let i = 0; i < 5_000; i++) yield { hostId: "h", blockStartMs: i };
    },
    async *pieces({ blockStartMs }: { blockStartMs: number }) {
      reads++;
      yield { bytes: new Uint8Array(blockStartMs < 1_000 ? 10_000 : 1_000) };
    },
  };
  const size = new CopySize({ nodeId: "a", store, ring: () => ring, random, monotonicNow: () => 0 });
  return { size, reads: () => reads };
}

function ringWith(ids: readonly string[]): RingState {
  const { ring } = emptyClusterState;
  const members = ids.map((id) => ({ id, weight: 1, zone: "" }));
  return { ...ring, members, parameters: { ...ring.parameters, replicationFactor: 2 } };
}

it("estimates all partitions from one bounded sample, whatever their order", async () => {
  const { size, reads } = estimator();
  const [bytes] = await Promise.all([size.estimate(), size.estimate()]);
  expect(Math.abs(bytes! / 14e6 - 1)).toBeLessThan(0.1);
  expect(reads()).toBe(1_000);
});

it("ends early where reads are slow, and allows for the large hosts that it has missed", async () => {
  const hosts = Array.from({ length: 1_000 }, (_, i) => ({
    hostId: `${i}`,
    series: i === 999 ? 10_000 : 10,
  }));
  let nowMs = 0;
  const store = {
    hosts: async () => hosts,
    async *partitions() {
      for (const { hostId } of hosts) yield { hostId, blockStartMs: 0 };
    },
    async *pieces({ hostId }: { hostId: string }) {
      nowMs += 100;
      yield { bytes: new Uint8Array(100 * hosts[Number(hostId)]!.series) };
    },
  };
  const deps = { nodeId: "a", store, ring: () => undefined, random: () => 0.5, monotonicNow: () => nowMs };
  expect([await new CopySize(deps).estimate(), nowMs]).toEqual([1_999_000, 3_200]);
});

it("scales the data of a member by the share of the keys that it has copies of", async () => {
  const own = await estimator().size.estimate();
  expect(await estimator(ringWith(["a", "b"])).size.estimate()).toBe(own);
  expect((await estimator(ringWith(["a", "b", "c", "d"])).size.estimate())! / own!).toBeCloseTo(2, 0);
  expect(await estimator(ringWith(["b"])).size.estimate()).toBeUndefined();
});
