import { once } from "node:events";
import { connect } from "node:http2";
import { Code, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { PeerService } from "@mon/proto/internal";
import { describe, expect, it, vi } from "vitest";
import { TestAuthority } from "../../../../tools/harness/certificate.ts";
import { TestCluster } from "../../../../tools/harness/test-cluster.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import { Agreement } from "../src/agreement/agreement.ts";

const timeout = 300_000;
const atMs = (): number => Date.now();
const readmission = /c was removed from the cluster at .*: to let it in again run monctl cluster readmit c/;

/** A cluster may expel a broker once it has agreed on what its members know. */
const { knownVersion } = new Agreement();

it("a broker joins again when its eviction completes just as it returns", { timeout }, async () => {
  await using cluster = await TestCluster.create("local");
  const a = await cluster.start("a");
  const c = await cluster.start("c");
  const stateOf = (node = a) => node.state.members.get("c")?.state;
  await vi.waitFor(() => expect(a.state.commandVersion).toBe(knownVersion), waiting);
  /** These brokers have no data, so the test reports the steps of a hand-over for them. */
  const handOver = (epoch: number, sources: string[], targets: string[]) => [
    ...sources.map((nodeId) => a.consensus.propose({ kind: "drained", epoch, nodeId, atMs: atMs() })),
    ...targets.map((nodeId) =>
      a.consensus.propose({ kind: "copied", epoch, nodeId, partitions: 0, bytes: 0, atMs: atMs() }),
    ),
  ];
  const { epoch } = a.state.ring;
  await a.consensus.propose({ kind: "activate", nodeId: "c", atMs: atMs() });
  await Promise.all(handOver(epoch + 1, ["a"], ["a", "c"]));
  await vi.waitFor(() => expect([stateOf(c), c.state.change]).toEqual(["active", undefined]), waiting);

  const states = await Promise.all([
    a.consensus.propose({ kind: "markDown", nodeId: "c", atMs: atMs() }),
    a.consensus.propose({ kind: "evict", nodeId: "c", atMs: atMs() }),
    ...handOver(epoch + 2, ["a"], ["a"]),
  ]);
  expect(states.at(-1)?.members.get("c")?.state).toBe("left");
  await vi.waitFor(() => expect(stateOf()).toBe("joining"), waiting);
});

describe("a removed broker", { timeout }, () => {
  it("is refused by all others, also on connections that are open, until it is readmitted", async () => {
    await using cluster = await TestCluster.create("shared");
    const authority = new TestAuthority();
    const a = await cluster.start("a", { authority });
    const b = await cluster.start("b", { authority });
    const c = await cluster.start("c", { authority });
    const stateOf = () => a.state.members.get("c")?.state;
    await vi.waitFor(
      () => expect([stateOf(), a.state.commandVersion]).toEqual(["active", knownVersion]),
      waiting,
    );
    const { certificate: cert, key } = authority.issue("spiffe://mon/broker/c");
    const own = { ca: authority.certificate, cert, key };
    const sessions = [a, b].map(({ peerPort }) => connect(`https://127.0.0.1:${peerPort}`, own));
    await Promise.all(sessions.map((session) => once(session, "remoteSettings")));
    const ended = Promise.all(sessions.map((session) => once(session, "close")));

    await a.consensus.propose({ kind: "leave", nodeId: "c", atMs: atMs() });
    expect(sessions.map(({ closed }) => closed)).toEqual([false, false]);
    await a.consensus.propose({ kind: "expel", nodeId: "c", atMs: atMs() });
    await ended;
    for (const { peerPort } of [a, b]) {
      const transport = createGrpcTransport({ baseUrl: `https://127.0.0.1:${peerPort}`, nodeOptions: own });
      await expect(createClient(PeerService, transport).join({})).rejects.toMatchObject({
        code: Code.PermissionDenied,
        rawMessage: expect.stringMatching(readmission),
      });
    }
    await vi.waitFor(
      () =>
        expect([c.status.refusal, c.status.exclusion]).toEqual([
          "the other brokers refuse this one",
          expect.stringMatching(readmission),
        ]),
      waiting,
    );
    expect(cluster.refused).toContainEqual(
      expect.objectContaining({ who: "broker:c", operation: "mon.v1.PeerService/Join" }),
    );

    await vi.waitFor(() => expect(cluster.failures).toHaveLength(1), waiting);
    expect(cluster.failures.pop()!.message).toMatch(readmission);
    await c.stop();
    const back = await cluster.start("c", { authority });
    await vi.waitFor(() => expect(cluster.failures).toHaveLength(1), waiting);
    expect(cluster.failures).toMatchObject([
      { message: expect.stringMatching(readmission), fault: "configuration" },
    ]);
    await back.stop();
    await b.consensus.propose({ kind: "readmit", nodeId: "c", atMs: atMs() });
    await cluster.start("c", { authority });
    await vi.waitFor(() => expect(stateOf()).toBe("active"), waiting);
  });

  it("is known by its data directory where there are no certificates", async () => {
    await using cluster = await TestCluster.create("shared");
    const a = await cluster.start("a");
    const c = await cluster.start("c");
    await vi.waitFor(() => expect(a.state.commandVersion).toBe(knownVersion), waiting);
    await a.consensus.propose({ kind: "leave", nodeId: "c", atMs: atMs() });
    await a.consensus.propose({ kind: "expel", nodeId: "c", atMs: atMs() });
    await vi.waitFor(() => expect(cluster.failures).toHaveLength(1), waiting);
    expect(cluster.failures.pop()!.message).toMatch(readmission);
    await c.stop();
    await cluster.start("c");
    await vi.waitFor(() => expect(cluster.failures).toHaveLength(1), waiting);
    expect(cluster.failures[0]!.message).toMatch(readmission);
  });
});
