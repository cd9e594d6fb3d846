import { once } from "node:events";
import { createServer, type Http2Server, type ServerHttp2Session } from "node:http2";
import type { AddressInfo } from "node:net";
import {
  systemClock as clock,
  type FSM,
  MemoryLogStore,
  MemorySnapshotStore,
  MemoryStableStore,
  RaftNode,
  type RaftNodeConfig,
} from "@mon/raft";
import { expect, it, onTestFinished } from "vitest";
import { until } from "../../../tools/harness/until.ts";
import { ConnectTransport, serverOptions } from "../src/index.ts";
import { HandClock, openSite } from "./support.ts";

interface Listening {
  readonly server: Http2Server;
  readonly address: string;
  readonly sessions: Set<ServerHttp2Session>;
}

async function listen(): Promise<Listening> {
  const server = createServer(serverOptions);
  const sessions = new Set<ServerHttp2Session>();
  server.on("session", (session) => {
    sessions.add(session);
    session.once("close", () => sessions.delete(session));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close();
    for (const session of sessions) session.destroy();
  });
  return { server, sessions, address: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** Starts a node whose state machine returns each command's timestamp. */
async function start({ server, address }: Listening, config: RaftNodeConfig): Promise<RaftNode<number>> {
  const random = { next: Math.random };
  const transport = new ConnectTransport({ clock, random, onError: () => {} });
  transport.mount(server);
  const fsm: FSM<number> = {
    apply: (entries) => entries.map(({ timestampMs }) => timestampMs),
    snapshot: () => ({ chunks: () => [] }),
    restore: async () => {},
  };
  const stores = {
    log: new MemoryLogStore(),
    stable: new MemoryStableStore(),
    snapshots: new MemorySnapshotStore(),
  };
  const node = new RaftNode(
    { ...config, address, trailingEntries: 0 },
    { fsm, ...stores, transport, clock, random },
  );
  onTestFinished(() => node.stop());
  await node.start();
  return node;
}

it("serves several groups on one server and one connection, and lets one stop alone", async () => {
  const [a, b] = [await listen(), await listen()];
  const groups = [];
  for (let shard = 0; shard < 20; shard++) {
    const clusterId = `shard-${shard}`;
    const bootstrap = { voters: ["a"], learners: ["b"], addresses: { b: b.address } };
    const follower = await start(b, { id: "b", clusterId, bootstrap });
    groups.push({ follower, leader: await start(a, { id: "a", clusterId, bootstrap }) });
  }
  for (const { follower } of groups) {
    await follower.waitForLeader();
    await follower.propose(Uint8Array.of(1));
  }
  expect([a.sessions.size, b.sessions.size]).toEqual([1, 1]);

  const [session] = b.sessions;
  await groups[0]!.leader.stop();
  await groups[0]!.follower.stop();
  await groups[1]!.follower.propose(Uint8Array.of(2));
  expect([...b.sessions]).toEqual([session]);
});

it("carries addresses in a forwarded change, and addresses and time in a snapshot", async () => {
  const [a, b, c] = [await listen(), await listen(), await listen()];
  const clusterId = "test";
  const bootstrap = { voters: ["a"], learners: ["b"], addresses: { a: a.address, b: b.address } };
  const follower = await start(b, { id: "b", clusterId, bootstrap });
  const leader = await start(a, { id: "a", clusterId, bootstrap });
  await follower.waitForLeader();
  const { result: timestampMs } = await follower.propose(Uint8Array.of(1));
  await leader.snapshot();

  const added = await start(c, { id: "c", clusterId });
  const installed: unknown[] = [];
  added.on("snapshotInstalled", (meta) => installed.push(meta));
  await follower.addLearner("c", { address: c.address });
  await until("the snapshot", () => added.status().conf.learners.includes("c") && installed.length > 0);
  expect(installed).toMatchObject([{ timestampMs, conf: { addresses: bootstrap.addresses } }]);
  expect(added.status().conf.addresses).toEqual({ ...bootstrap.addresses, c: c.address });
});

it("reports messages that have no address, once in each longest backoff", async () => {
  const hand = new HandClock();
  await using a = await openSite("a", new Map(), { clock: hand });
  await a.transport.start(a.handler);
  const send = () => a.transport.send("x", [{ type: "timeoutNow", from: "a", to: "x", term: 1 }]);
  send();
  send();
  expect(a.errors).toEqual([
    { code: "RAFT_UNREACHABLE", peer: "x", message: expect.stringContaining("there is no address of x") },
  ]);
  hand.jump(1_000);
  send();
  expect(a.errors).toHaveLength(2);
});
