// Entries of 256 bytes between two members on loopback. Their logs are in memory, and every commit needs the network.
import { once } from "node:events";
import { createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { type FSM, MemoryLogStore, MemorySnapshotStore, MemoryStableStore, RaftNode } from "@mon/raft";
import { runBenchmark } from "../../../tools/bench/library.ts";
import { ConnectTransport, systemClock as clock, serverOptions } from "../src/index.ts";

const stateless: FSM<number> = {
  apply: (entries) => entries.map(() => 0),
  snapshot: () => ({ chunks: () => [] }),
  restore: async (chunks) => void (await buffer(chunks)),
};
const voters = ["a", "b"];
const random = { next: Math.random };
const addresses = new Map<string, string>();
const elected = Promise.withResolvers<RaftNode<number>>();

await using members = new AsyncDisposableStack();
for (const id of voters) {
  const server = createServer(serverOptions);
  const transport = new ConnectTransport({ addressOf: (peer) => addresses.get(peer), clock, random });
  transport.mount(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  members.defer(() => void server.close());
  // A TCP server's address is never a pipe's.
  addresses.set(id, `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const [log, stable, snapshots] = [new MemoryLogStore(), new MemoryStableStore(), new MemorySnapshotStore()];
  const node = new RaftNode(
    { id, clusterId: "bench", bootstrap: { voters }, checkQuorum: false },
    { fsm: stateless, log, stable, snapshots, transport, clock, random },
  );
  node.on("roleChanged", ({ role }) => role === "leader" && elected.resolve(node));
  await node.start();
  members.defer(() => node.stop());
}
const leader = await elected.promise;

const propose = (count: number) => async (): Promise<number> =>
  (await Promise.all(Array.from({ length: count }, () => leader.propose(new Uint8Array(256))))).length;

await runBenchmark(import.meta.url, [
  { name: "replicate/1-at-once", unit: "entries", run: propose(1) },
  { name: "replicate/256-at-once", unit: "entries", run: propose(256) },
]);
