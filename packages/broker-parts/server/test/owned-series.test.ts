import type { RingState } from "@mon/cluster";
import type { HostLister } from "@mon/store/internal";
import { expect, it } from "vitest";
import { countOwnedSeries } from "../src/usage/owned-series.ts";

const nodeIds = ["a", "b", "c"];
const hosts = Array.from({ length: 10_050 }, (_, i) => ({
  hostId: `host-${100_000 + i}`,
  lastSeenMs: 1,
  series: 3,
  metadata: {},
}));
const store: HostLister = {
  hosts: async ({ after = "", limit }) => hosts.filter(({ hostId }) => hostId > after).slice(0, limit),
};

function ringStateOf(shardByHost: boolean): RingState {
  const members = nodeIds.map((id) => ({ id, weight: 1, zone: "" }));
  // The other parameters keep their defaults.
  const parameters = { replicationFactor: 2, shardByHost } as RingState["parameters"];
  return { epoch: 1, members, parameters };
}

it("counts each series once for each copy, although every store has had all hosts", async () => {
  const counts = await Promise.all(nodeIds.map((id) => countOwnedSeries(store, id, ringStateOf(true))));
  expect(counts.reduce((sum, count) => sum + count)).toBe(2 * 3 * hosts.length);
});

it.for([ringStateOf(false), undefined])(
  "counts all series unless hosts stay with their owners",
  async (ring) => {
    expect(await countOwnedSeries(store, "a", ring)).toBe(3 * hosts.length);
  },
);
