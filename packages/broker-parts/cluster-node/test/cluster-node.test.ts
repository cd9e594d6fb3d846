import { connect } from "node:tls";
import { Code } from "@connectrpc/connect";
import { announcedVersion, softwareVersion } from "@mon/cluster";
import { ConfigError } from "@mon/config-file/internal";
import { describe, expect, it, vi } from "vitest";
import { TestAuthority } from "../../../../tools/harness/certificate.ts";
import { TestCluster } from "../../../../tools/harness/test-cluster.ts";
import { Agreement } from "../src/agreement/agreement.ts";
import { ClusterStartError } from "../src/joining/cluster-start-error.ts";
import { PeerClients } from "../src/peers/peer-clients.ts";

const timeout = 300_000;
const waiting = { timeout: 60_000, interval: 25 };

function idsOnRing(cluster: TestCluster, nodeId: string): string[] {
  return cluster.nodes.get(nodeId)!.state.ring.members.map(({ id }) => id);
}

/** Blocks the event loop, as a long garbage collection does. */
function standStill(durationMs: number): void {
  const endMs = performance.now() + durationMs;
  while (performance.now() < endMs);
}

describe.concurrent("members that share a store", { timeout }, () => {
  it("get their share when they have caught up, and give it back when they leave", async () => {
    await using cluster = await TestCluster.create("shared");
    const a = await cluster.start("a");
    await cluster.start("b", { args: ["cluster.weightPercent=200", "cluster.zone=east"] });
    const c = await cluster.start("c");
    for (const nodeId of ["a", "b", "c"])
      await vi.waitFor(() => expect(idsOnRing(cluster, nodeId)).toEqual(["a", "b", "c"]), waiting);
    expect(a.state.ring.members[1]).toEqual({ id: "b", weight: 2, zone: "east" });
    await vi.waitFor(() => expect(a.consensus.raftStatus()?.conf.voters).toHaveLength(3), waiting);
    await c.consensus.propose({ kind: "leave", nodeId: "b", atMs: Date.now() });
    await vi.waitFor(() => expect(idsOnRing(cluster, "a")).toEqual(["a", "c"]), waiting);
    // Both others keep their votes, and the one that left gets no log any more.
    const conf = { voters: ["a", "c"], votersOutgoing: [], learners: [] };
    await vi.waitFor(() => expect(a.consensus.raftStatus()?.conf).toMatchObject(conf), waiting);
    expect((await c.consensus.read()).members.get("b")?.state).toBe("left");
  });

  it("continue without the leader when it leaves: it hands over, and is removed", async () => {
    await using cluster = await TestCluster.create("shared");
    const a = await cluster.start("a");
    await Promise.all(["b", "c", "d"].map((nodeId) => cluster.start(nodeId)));
    await vi.waitFor(() => expect(a.consensus.raftStatus()?.conf.voters).toHaveLength(3), waiting);
    await a.consensus.propose({ kind: "leave", nodeId: "a", atMs: Date.now() });
    await vi.waitFor(() => {
      const others = ["b", "c", "d"].map((nodeId) => cluster.nodes.get(nodeId)!);
      const leader = others.find((node) => node.consensus.raftStatus()?.role === "leader");
      expect(leader?.consensus.raftStatus()?.conf).toMatchObject({ voters: ["b", "c", "d"], learners: [] });
    }, waiting);
    await vi.waitFor(() => expect(a.state.members.get("a")?.state).toBe("left"), waiting);
    expect(cluster.failures).toEqual([]);
  });

  it("admit a second one, although the first stalled before that one knew any member (R11)", async () => {
    await using cluster = await TestCluster.create("shared");
    const a = await cluster.start("a");
    const joining = cluster.start("b");
    // It gets the log with the leader's next membership check.
    await vi.waitFor(() => expect(a.state.members.has("b")).toBe(true), { ...waiting, interval: 1 });
    standStill(2_000);
    await joining;
    await vi.waitFor(() => expect(idsOnRing(cluster, "b")).toEqual(["a", "b"]), waiting);
    expect(a.status.refusal).toBeUndefined();
  });

  it("know who may call them by the time that they have started", async () => {
    await using cluster = await TestCluster.create("shared");
    for (const nodeId of ["a", "b", "c"])
      expect((await cluster.start(nodeId)).consensus.knowsTokens).toBe(true);
  });

  it("know after a change all that was agreed on with it", async () => {
    await using cluster = await TestCluster.create("shared");
    const a = await cluster.start("a");
    const token = { role: "agent", hostPattern: "*", secretHash: "00".repeat(32), note: "" } as const;
    const ids = ["a", "b", "c"].map((digit) => digit.repeat(16));
    // The commands are committed in one batch.
    const states = await Promise.all(
      ids.map((id) => a.consensus.propose({ kind: "addToken", id, ...token, atMs: Date.now() })),
    );
    for (const { tokens } of states) expect([...tokens.keys()]).toEqual(ids);
  });

  it("place reports by the settings of the one that formed the cluster, and send agents its ring", async () => {
    await using cluster = await TestCluster.create("shared");
    await cluster.start("a", {
      args: [
        "cluster.copies=3",
        "cluster.shardBucketMs=1ms",
        "cluster.virtualNodes=300",
        "cluster.hash=murmur3",
        "store.kind=redis",
        "store.redis.url=redis://h",
      ],
    });
    const b = await cluster.start("b", { args: ["cluster.copies=1"] });
    await vi.waitFor(() => expect(idsOnRing(cluster, "b")).toEqual(["a", "b"]), waiting);
    expect(b.state.ring.parameters).toMatchObject({
      replicationFactor: 3,
      shardBucketMs: 1,
      vnodes: 300,
      hash: "murmur3",
    });
    expect(b.routing.reportRing).toMatchObject({
      ring: { members: [{ nodeId: "a" }, { nodeId: "b" }], parameters: { shardBucketMs: 1n } },
      agentAddresses: ["127.0.0.1:7400", "127.0.0.1:7400"],
    });
  });

  it("refuse a broker whose id has the same hash as a member's", async () => {
    await using cluster = await TestCluster.create("shared");
    await cluster.start("plumless");
    await expect(cluster.start("buckeroo")).rejects.toThrow("plumless and buckeroo have the same hash");
  });

  it("judge each other by heartbeats that go both ways", async () => {
    await using cluster = await TestCluster.create("shared");
    const a = await cluster.start("a");
    const b = await cluster.start("b");
    await vi.waitFor(() => expect(idsOnRing(cluster, "a")).toEqual(["a", "b"]), waiting);
    expect([a.peers.healthOf("b"), b.peers.healthOf("a")]).toEqual(["alive", "alive"]);
    await b.stop();
    await vi.waitFor(() => expect(a.peers.healthOf("b")).toBe("suspect"), waiting);
    await vi.waitFor(() => expect(a.state.members.get("b")?.state).toBe("down"), waiting);
  });
});

describe.concurrent("between brokers with certificates", { timeout }, () => {
  const authority = new TestAuthority();

  it("a cluster works as without", async () => {
    await using cluster = await TestCluster.create("shared");
    await cluster.start("a", { authority });
    const b = await cluster.start("b", { authority });
    await vi.waitFor(() => expect(idsOnRing(cluster, "b")).toEqual(["a", "b"]), waiting);
    await vi.waitFor(() => expect(b.peers.healthOf("a")).toBe("alive"), waiting);
    expect((await b.consensus.read()).members.size).toBe(2);
  });

  it("one does not start whose certificate names another", async () => {
    await using cluster = await TestCluster.create("shared");
    await expect(cluster.start("a", { authority, certifiedAs: "b" })).rejects.toThrow(ConfigError);
  });

  it("refuse connections without a certificate, or with one of another authority", async () => {
    await using cluster = await TestCluster.create("shared");
    await cluster.start("a", { authority });
    const { certificate, key } = new TestAuthority("another").issue("spiffe://mon/broker/b");
    const port = Number(cluster.seed.split(":")[1]);
    for (const shown of [{}, { cert: certificate, key }]) {
      const socket = connect({
        port,
        host: "127.0.0.1",
        ca: authority.certificate,
        ALPNProtocols: ["h2"],
        ...shown,
      });
      const outcome = await new Promise((resolve) => {
        socket.once("error", () => resolve("refused")).once("close", () => resolve("refused"));
        // An HTTP/2 server sends first.
        socket.once("data", () => resolve("answered"));
      });
      socket.destroy();
      expect(outcome).toBe("refused");
    }
  });

  it("none joins, or says that it is there, in the name of another", async () => {
    await using cluster = await TestCluster.create("shared");
    const a = await cluster.start("a", { authority });
    const { certificate, key } = authority.issue("spiffe://mon/broker/b");
    const [cert, ca] = [certificate, authority.certificate].map((pem) => Buffer.from(pem));
    const clients = new PeerClients({ cert: cert!, key: Buffer.from(key), ca: ca! });
    const { clusterId, members } = a.state;
    const member = { ...members.get("a")!, nodeId: "c", incarnation: "c1" };
    const ping = { nodeId: "a", clusterId, receiverNodeId: "a" };
    for (const call of [
      () => clients.once(cluster.seed, (client) => client.join({ clusterId, member })),
      () => clients.once(cluster.seed, (client) => client.ping(ping)),
      // The caller's identity is genuine, but it is not a member.
      () => clients.once(cluster.seed, (client) => client.ping({ ...ping, nodeId: "b" })),
    ]) {
      await expect(call()).rejects.toMatchObject({ code: Code.PermissionDenied });
    }
    const from = { role: "peer", address: "127.0.0.1" };
    expect(cluster.refused).toEqual([
      { ...from, who: "broker:c", operation: "mon.v1.PeerService/Join" },
      { ...from, who: "broker:a", operation: "mon.v1.PeerService/Ping" },
      { ...from, who: "broker:b", operation: "mon.v1.PeerService/Ping" },
    ]);
    expect(a.state.members.size).toBe(1);
  });
});

describe.concurrent("a member that comes back", { timeout }, () => {
  it("has the cluster know its version, also when word of another arrives late", async () => {
    await using cluster = await TestCluster.create("shared");
    const a = await cluster.start("a");
    await (await cluster.start("b")).stop();
    await cluster.start("b", { version: "0.2.0" });
    const known = () => softwareVersion(a.state.members.get("b")!.version);
    await vi.waitFor(() => expect(known()).toBe("0.2.0"), waiting);
    // The facts that an earlier process of this broker reported.
    const member = {
      ...a.state.members.get("b")!,
      version: announcedVersion("0.1.0", new Agreement().knownVersion),
    };
    await a.consensus.propose({ kind: "update", member, atMs: Date.now() });
    expect(known()).toBe("0.1.0");
    await vi.waitFor(() => expect(known()).toBe("0.2.0"), waiting);
  });

  it("ends when it is two minor versions away, whatever the cluster knew of it", async () => {
    await using cluster = await TestCluster.create("shared");
    await cluster.start("a");
    await (await cluster.start("b")).stop();
    await cluster.start("b", { version: "0.3.0" });
    await vi.waitFor(() => expect(cluster.failures).toHaveLength(1), waiting);
    expect(cluster.failures[0]).toMatchObject({
      fault: "configuration",
      message: expect.stringContaining("b runs 0.3.0, more than one minor version from 0.1.0 of a"),
    });
  });

  it("skips minor versions while the other members are stopped, and admits a newcomer", async () => {
    await using cluster = await TestCluster.create("shared");
    await cluster.start("a");
    await (await cluster.start("b")).stop();
    await cluster.nodes.get("a")!.stop();
    cluster.nodes.clear();
    const a = await cluster.start("a", { version: "0.9.0" });
    const versions = () => [...a.state.members.values()].map(({ version }) => softwareVersion(version));
    await vi.waitFor(() => expect(versions()).toEqual(["0.9.0", "0.1.0"]), waiting);
    await cluster.start("c", { version: "0.9.0" });
    await vi.waitFor(() => expect(versions()).toEqual(["0.9.0", "0.1.0", "0.9.0"]), waiting);
    await cluster.start("b", { version: "0.8.0" });
    await vi.waitFor(() => expect(versions()).toEqual(["0.9.0", "0.8.0", "0.9.0"]), waiting);
    expect(cluster.failures).toEqual([]);
  });
});

describe.concurrent("a newcomer", { timeout }, () => {
  it("is refused when it is two minor versions away, with what to do", async () => {
    await using cluster = await TestCluster.create("shared");
    await cluster.start("a", { version: "0.3.0" });
    const refusal = await cluster.start("b").catch((error: unknown) => error);
    expect(refusal).toBeInstanceOf(ClusterStartError);
    expect(refusal).toMatchObject({
      fault: "configuration",
      message: expect.stringContaining("one minor version at a time"),
    });
  });

  it("is refused when it does not see the store that the others share", async () => {
    await using cluster = await TestCluster.create("shared");
    await cluster.start("a");
    const refusal = await cluster.start("b", { scope: "local" }).catch((error: unknown) => error);
    expect(refusal).toMatchObject({
      fault: "configuration",
      message: expect.stringContaining("see store.kind"),
    });
    expect(cluster.nodes.get("a")!.state.members.size).toBe(1);
  });
});
