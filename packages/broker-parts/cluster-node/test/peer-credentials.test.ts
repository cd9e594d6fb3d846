import { randomBytes } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { Code } from "@connectrpc/connect";
import { createToken, decodeStateBackup } from "@mon/cluster";
import { PeerService } from "@mon/proto/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { TestCluster } from "../../../../tools/harness/test-cluster.ts";
import { waiting } from "../../../../tools/harness/waiting.ts";
import { writePeerSecret } from "../src/access/peer-secret-file.ts";
import type { ClusterMember } from "../src/cluster-member.ts";
import { PeerClients } from "../src/peers/peer-clients.ts";

const timeout = 120_000;

async function addToken(node: ClusterMember, role: "admin" | "reader", more = {}): Promise<string> {
  const { text, id, secretHash } = createToken("mon", randomBytes(40));
  const token = { id, secretHash, role, hostPattern: "*", note: "", ...more };
  await node.consensus.propose({ kind: "addToken", ...token, atMs: Date.now() });
  return text;
}

it("once a token exists, a broker joins only with an admin token", { timeout }, async () => {
  await using cluster = await TestCluster.create("shared");
  const a = await cluster.start("a");
  const admin = await addToken(a, "admin");
  await expect(cluster.start("b")).rejects.toThrow(/no credential: .*access\.adminTokenFile/);
  for (const token of [await addToken(a, "reader"), await addToken(a, "admin", { expiresAtMs: 1 })])
    await expect(cluster.start("b", { args: [`access.adminToken=${token}`] })).rejects.toThrow(
      "not a valid admin token",
    );
  const clients = new PeerClients(undefined);
  onTestFinished(() => clients.retain(new Set()));
  const older = { ...a.state.members.get("a")!, nodeId: "b", incarnation: "b", version: "0.5.0" };
  await expect(
    clients.once(cluster.seed, (peer) => peer.join({ member: older, isStoreShared: true })),
  ).rejects.toThrow("brokers before 0.6.0 cannot present one: upgrade it");
  expect([...a.state.members.keys()]).toEqual(["a"]);

  await vi.waitFor(() => expect(a.state.peerSecret?.pending).toEqual([]), waiting);
  await cluster.start("b", { args: [`access.adminToken=${admin}`] });
  // The brokers that autoscaling starts are given the secret instead.
  writePeerSecret(cluster.dataDirOf("c"), a.state.peerSecret!.secret);
  await cluster.start("c");
  for (const nodeId of ["b", "c"])
    await vi.waitFor(() => expect(a.state.members.get(nodeId)?.state).toBe("active"), waiting);
});

it("members get the peer secret, and from the first token on refuse calls without it", {
  timeout,
}, async () => {
  await using cluster = await TestCluster.create("shared");
  const a = await cluster.start("a");
  const b = await cluster.start("b");
  await vi.waitFor(() => expect(a.state.peerSecret?.pending).toEqual([]), waiting);
  const { secret } = a.state.peerSecret!;
  const file = join(cluster.dataDirOf("b"), "peer.secret");
  expect(readFileSync(file, "utf8")).toBe(`${secret}\n`);
  expect(statSync(file).mode & 0o077).toBe(0);

  // This client names itself as a member, and keeps its stream open for further pings.
  const clients = new PeerClients(undefined);
  onTestFinished(() => clients.retain(new Set()));
  const ping = () =>
    clients
      .of("a", cluster.seed)
      .client(PeerService)
      .ping({ nodeId: "b", clusterId: a.clusterId, receiverNodeId: "a" });
  await ping();
  await addToken(a, "admin");
  await vi.waitFor(() => expect(ping()).rejects.toMatchObject({ code: Code.PermissionDenied }), waiting);

  await b.stop();
  const restarted = await cluster.start("b");
  await vi.waitFor(() => addToken(restarted, "reader"), waiting);
  await vi.waitFor(() => expect(restarted.peers.isHeard("a") && a.peers.isHeard("b")).toBe(true), waiting);

  const backup = await a.backup.file();
  expect(Buffer.from(backup).includes(secret)).toBe(false);
  expect(Buffer.from(decodeStateBackup(backup, 15).snapshot!).includes(secret)).toBe(false);
  expect(cluster.failures).toEqual([]);
});
