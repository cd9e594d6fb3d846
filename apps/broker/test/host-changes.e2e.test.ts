import { expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";

const isFull = process.env.MON_TEST === "full";
const ids = ["a", "b", "c"];

/** Brokers may enter the ring before they vote, and these tests depend on who forms a majority. */
async function allVoting(cluster: BrokerCluster): Promise<void> {
  await cluster.settled(ids);
  await expect.poll(async () => (await cluster.broker("a").admin.getRaftStatus({})).voters).toEqual(ids);
}

it.runIf(isFull)("acknowledged changes of hosts survive when all brokers are killed at once", async () => {
  await using cluster = await BrokerCluster.start(ids);
  await allVoting(cluster);
  // The hosts have different owners, so this broker applies some changes itself and forwards the others.
  const { hosts } = cluster.broker("a");
  const keys = Array.from({ length: 9 }, (_, i) => `web-${i}`);
  for (const hostId of [...keys, "web-gone"]) await vi.waitFor(() => hosts.registerHost({ hostId }), waiting);
  const change = { maintenance: { reason: "new disk" }, labels: { values: { rack: "7" } } };
  await Promise.all([
    ...keys.map((key) => vi.waitFor(() => hosts.updateHost({ key, ...change }), waiting)),
    vi.waitFor(() => hosts.unregisterHost({ key: "web-gone" }), waiting),
  ]);
  await Promise.all(ids.map((nodeId) => cluster.broker(nodeId).kill()));

  await Promise.all(["b", "c"].map((nodeId) => cluster.restart(nodeId)));
  await expect
    .poll(async () => (await cluster.broker("b").hosts.findHosts({ text: "web-" })).hosts)
    .toMatchObject(keys.map((key) => ({ key, maintenance: change.maintenance, labels: { rack: "7" } })));
});

it.runIf(isFull)("a change of a host that cannot be replicated says so", async () => {
  await using cluster = await BrokerCluster.start(ids);
  await allVoting(cluster);
  const { hosts } = cluster.broker("a");
  for (let i = 0; i < 9; i++) await vi.waitFor(() => hosts.registerHost({ hostId: `web-${i}` }), waiting);
  const { key } = (await hosts.findHosts({})).hosts.find(({ brokerId }) => brokerId === "a")!;
  await Promise.all(["b", "c"].map((nodeId) => cluster.broker(nodeId).kill()));

  const maintenance = { reason: "new disk" };
  await expect(hosts.updateHost({ key, maintenance, labels: { values: { rack: "7" } } })).rejects.toThrow(
    `[unavailable] the change of host ${key} could not be replicated: it applies only on broker a for now`,
  );
  expect((await hosts.getHost({ key })).host).toMatchObject({ maintenance, labels: { rack: "7" } });
});
