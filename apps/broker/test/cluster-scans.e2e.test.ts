import { Code, createClient } from "@connectrpc/connect";
import { HostService, ScanState } from "@mon/proto";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { waiting } from "../../../tools/harness/waiting.ts";
import { BrokerCluster } from "./support/broker-cluster.ts";
import { agentOf, LoopbackServer } from "./support/identity-server.ts";

const timeout = 300_000;

let cluster: BrokerCluster;
let agent: LoopbackServer;

beforeAll(async () => {
  agent = await LoopbackServer.start("127.9.5.9", 0, agentOf("scanned"));
  cluster = await BrokerCluster.start(["a", "b"], ["--set", 'hosts.ranges=["127.9.0.0/16"]']);
  await cluster.settled(["a", "b"]);
}, timeout);
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await agent[Symbol.asyncDispose]();
});

const hostsOf = (nodeId: string) => createClient(HostService, cluster.broker(nodeId).transport);

describe("scans in a cluster", { timeout }, () => {
  it("are done by one broker, whichever is asked", async () => {
    const request = { port: agent.port, probesPerSecond: 1, ranges: ["127.9.0.0/24", "127.9.2.0/24"] };
    const asked = await Promise.all(
      [
        { nodeId: "a", ranges: request.ranges },
        { nodeId: "b", ranges: request.ranges.toReversed() },
      ].map(({ nodeId, ranges }) => hostsOf(nodeId).startScan({ ...request, ranges })),
    );
    const [first, second] = asked.map(({ scan }) => scan!);
    const { scanId, brokerId } = first!;
    expect(second!.scanId).toBe(scanId);
    const elsewhere = await hostsOf("b").startScan({ ...request, ranges: ["127.9.3.0/24"] });
    const byAnotherPort = await hostsOf("a").startScan({ ...request, port: 7_410 });
    expect([elsewhere, byAnotherPort].map(({ scan }) => scan!.brokerId)).toEqual([brokerId, brokerId]);
    for (const nodeId of ["a", "b"]) {
      await expect(
        hostsOf(nodeId).startScan({ ...request, ranges: ["127.9.2.64/26"] }),
      ).rejects.toMatchObject({
        code: Code.AlreadyExists,
        rawMessage: expect.stringContaining(`127.9.2.0/24, which scan ${scanId} of ${brokerId} is scanning`),
      });
      expect((await hostsOf(nodeId).listScans({})).scans).toHaveLength(3);
    }
    // Cancel the scans through the broker that is not running them.
    const other = hostsOf(brokerId === "a" ? "b" : "a");
    for (const scan of [first, elsewhere.scan, byAnotherPort.scan])
      await other.cancelScan({ scanId: scan!.scanId });
    const { scans } = await other.listScans({});
    expect(scans.map(({ state }) => state)).toEqual(Array(3).fill(ScanState.CANCELLED));
  });

  it("refuse by either broker what neither may look through", async () => {
    for (const nodeId of ["a", "b"])
      await expect(hostsOf(nodeId).startScan({ ranges: ["127.0.0.0/24"] })).rejects.toMatchObject({
        code: Code.InvalidArgument,
        rawMessage: expect.stringContaining("none of the ranges"),
      });
  });

  it("make what they find known to all", async () => {
    await hostsOf("a").startScan({ ranges: ["127.9.5.8/30"], port: agent.port });
    for (const nodeId of ["a", "b"])
      await vi.waitFor(async () => {
        const { host } = await hostsOf(nodeId).getHost({ key: "scanned" });
        expect(host?.addresses).toEqual([`127.9.5.9:${agent.port}`]);
      }, waiting);
  });

  it("are not begun by a new broker where one that did them before still looks", async () => {
    const request = { port: agent.port, probesPerSecond: 1 };
    const { scan } = await hostsOf("b").startScan({ ...request, ranges: ["127.9.7.0/24"] });
    // The ring assigns the scans to the new broker from now on.
    await cluster.add("c");
    await cluster.settled(["a", "b", "c"]);
    await vi.waitFor(async () => {
      const { scan: next } = await hostsOf("b").startScan({ ...request, ranges: ["127.9.8.0/24"] });
      expect([scan!.brokerId, next!.brokerId]).toEqual(["a", "c"]);
    }, waiting);
    const { scan: same } = await hostsOf("b").startScan({ ...request, ranges: ["127.9.7.0/24"] });
    expect(same!.scanId).toBe(scan!.scanId);
    await expect(hostsOf("b").startScan({ ...request, ranges: ["127.9.0.0/16"] })).rejects.toMatchObject({
      rawMessage: expect.stringContaining(`127.9.7.0/24, which scan ${scan!.scanId} of a is scanning`),
    });
  });
});
