import { expect, it, onTestFinished, vi } from "vitest";
import { multicastPort } from "../../../../tools/harness/multicast-port.ts";
import { Beacons } from "../src/beacons.ts";

const waiting = { timeout: 30_000, interval: 10 };

it("members answer a broker that looks for a cluster, and it refuses to choose between two clusters", async () => {
  const port = await multicastPort();
  let nowMs = 1_000_000;
  const start = async (id: string, clusterId: string, peerPort = 7_401): Promise<Beacons> => {
    const beacons = new Beacons({
      secret: "what these brokers share",
      group: "239.255.77.79",
      port,
      interfaces: ["127.0.0.1"],
      self: () => ({ role: "broker", id, clusterId, port: peerPort, version: "0.1.0" }),
      agents: { verify: () => Promise.reject(new Error("no agent sends beacons here")) },
      // The clock fires no timers: beacons are sent only in answer to others.
      clock: { now: () => nowMs, setTimeout: () => ({ cancel() {} }) },
      logger: { debug() {}, info() {}, warn() {}, error() {}, fatal() {} },
      found() {},
    });
    onTestFinished(() => beacons.stop());
    await beacons.start();
    return beacons;
  };
  const member = await start("a", "cluster-1");
  member.announce();
  nowMs += 1_000;
  const newcomer = await start("b", "");
  expect(newcomer.brokersOf("")).toEqual({
    addresses: [],
    problem: "no beacon of a broker of the cluster has arrived",
  });
  const found = { addresses: [expect.objectContaining({ host: "127.0.0.1", port: 7_401 })], problem: "" };
  await vi.waitFor(() => expect(newcomer.brokersOf("")).toEqual(found), waiting);
  const other = await start("c", "cluster-2", 7_402);
  other.announce();
  const problem = "beacons of 2 clusters arrive here: name one cluster in cluster.join";
  await vi.waitFor(() => expect(newcomer.brokersOf("")).toEqual({ addresses: [], problem }), waiting);
  expect(newcomer.brokersOf("cluster-1")).toEqual(found);
  nowMs += 90_001;
  expect(newcomer.brokersOf("cluster-1").addresses).toEqual([]);
});
