/** Runs a cluster in this process, on real sockets and disks, and replaces one of its members. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Code, ConnectError, createClient } from "@connectrpc/connect";
import { createGrpcTransport } from "@connectrpc/connect-node";
import { KeyValueService } from "./src/gen/kv/v1/kv_pb.ts";
import { Member } from "./src/member.ts";

const disks = await mkdtemp(join(tmpdir(), "kv-raft-"));
const urls = new Map<string, string>();
const members = new Map<string, Member>();

/** Starts members. Each knows the addresses of the other new members and of those already running. */
async function start(ids: string[], bootstrap?: string[]): Promise<void> {
  const peers = new Map(urls);
  for (const id of ids) {
    const member = new Member({ id, directory: join(disks, id), peers, bootstrap });
    const url = await member.listen(0);
    members.set(id, member);
    urls.set(id, url);
    peers.set(id, url);
  }
  await Promise.all(ids.map((id) => members.get(id)!.start()));
}

const connect = (baseUrl: string) => createClient(KeyValueService, createGrpcTransport({ baseUrl }));
const at = (id: string) => connect(urls.get(id)!);
const leader = async () => connect((await at("b").listMembers({})).leaderUrl);

/** Retries a call while the cluster elects a leader or changes its members. */
async function retry<T>(call: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call();
    } catch (error) {
      const { code } = ConnectError.from(error);
      if (attempt === 100 || (code !== Code.Unavailable && code !== Code.Unknown)) throw error;
      await sleep(200);
    }
  }
}

async function show(id: string): Promise<void> {
  const { value } = await retry(() => at(id).get({ key: "colour" }));
  const { ids } = await retry(() => at(id).listMembers({}));
  console.log(`${id} reads ${value}; the members are ${ids.join(", ")}`);
}

await start(["a", "b", "c"], ["a", "b", "c"]);
await retry(() => at("a").put({ key: "colour", value: "red" }));
await show("c");

await start(["d"]);
await retry(async () => (await leader()).addMember({ id: "d", url: urls.get("d")! }));
await show("d");

await retry(async () => (await leader()).removeMember({ id: "a" }));
await members.get("a")!.stop();
await retry(() => at("d").put({ key: "colour", value: "blue" }));
await show("b");

for (const member of members.values()) await member.stop();
await rm(disks, { recursive: true });
