import { blockMs, type Partition } from "@mon/store";
import { expect, it } from "vitest";
import { MemoryReplicaStore } from "../../../../tools/harness/memory-replica-store.ts";
import { ForeignPartitions } from "../src/foreign-partitions.ts";
import { Placement } from "../src/topology.ts";
import { partitionOf } from "./sim/sim-store.ts";
import { atMs, report, ringsOf } from "./support.ts";

const placement = new Placement(ringsOf("abc").ring);
const { true: owned = [], false: others = [] } = Object.groupBy(
  Array.from({ length: 100 }, (_, hour) => report("web-1", atMs + hour * blockMs)),
  ({ hostId, timestampMs }) => `${placement.owners(hostId, timestampMs).includes("a")}` as const,
);

async function setUp() {
  const store = new MemoryReplicaStore();
  await store.open();
  const visited: Partition[] = [];
  const hooks = { afterListing: async () => {} };
  const foreign = new ForeignPartitions("a", {
    async *partitions(after) {
      for await (const partition of store.partitions(after)) {
        visited.push(partition);
        yield partition;
      }
      await hooks.afterListing();
    },
  });
  const write = async (reports: typeof owned) => {
    await store.write(reports);
    foreign.noteWritten(reports);
  };
  await write(owned);
  return { foreign, visited, write, hooks };
}

it("visits the store once for each ring, and then only from the first foreign write on (R25)", async () => {
  const { foreign, visited, write } = await setUp();
  expect(await foreign.list(placement, 0)).toEqual([]);
  expect(visited.splice(0)).toHaveLength(owned.length);

  await write(owned);
  expect(await foreign.list(placement, 0)).toEqual([]);
  expect(visited).toEqual([]);

  await write(others.slice(-1));
  for (let round = 0; round < 2; round++)
    expect(await foreign.list(placement, 0)).toEqual(others.slice(-1).map(partitionOf));
  expect(visited.length).toBeLessThan(20);

  expect(await foreign.list(new Placement(ringsOf("bc", 2).ring), 0)).toHaveLength(owned.length + 1);
});

it("finds a partition that was written behind a running search (R25)", async () => {
  const { foreign, write, hooks } = await setUp();
  hooks.afterListing = () => write(others.slice(0, 1));
  expect(await foreign.list(placement, 0)).toEqual([]);
  expect(await foreign.list(placement, 0)).toEqual([partitionOf(others[0]!)]);
});
