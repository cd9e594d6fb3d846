import { fragmentFromSamples, type WriteFate } from "@mon/store";
import { describe, expect, it, onTestFinished } from "vitest";
import {
  type RedisDeployment,
  startDeployment,
  withoutAof,
} from "../../../tools/harness/redis/deployment.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { checkServers } from "../src/check-servers.ts";
import { PlainRedisStore, RedisStore, type RedisStoreOptions } from "../src/index.ts";
import { admin, optionsOf } from "./support/servers.ts";

const stores = { packed: RedisStore, plain: PlainRedisStore };
const evicting = { maxmemory: "64mb", "maxmemory-policy": "volatile-lru" };
const refused = (text: string) => ({ status: "retry", reason: expect.stringContaining(text) });
let value = 0;
const report = () => [fragmentFromSamples("web-1", Date.now(), [{ name: "load", value: value++ }])];

describe.each(["packed", "plain"] as const)("the %s layout", { timeout: 120_000 }, (layout) => {
  async function open(deployment: RedisDeployment, options: RedisStoreOptions = {}) {
    const servers = { ...optionsOf(deployment), waitTimeoutMs: 300 };
    const store = new stores[layout]({ servers, now: Date.now, options });
    onTestFinished(() => store.close());
    await store.open();
    const write = async (): Promise<WriteFate | undefined> => (await store.write(report()))[0];
    return { store, write };
  }

  async function replicate(replica: RedisDeployment, primary: RedisDeployment): Promise<void> {
    await admin(replica.servers[0]!, "REPLICAOF", "127.0.0.1", `${primary.servers[0]!.port}`);
  }

  it("refuses a server that evicts, also without CONFIG, unless loss is accepted", async () => {
    const directives = { ...evicting, "rename-command CONFIG": '""' };
    await using deployment = await startDeployment("standalone", { directives });
    const { store, write } = await open(deployment);
    const remedy = "CONFIG SET maxmemory-policy noeviction";
    expect(await write()).toMatchObject(refused(remedy));
    expect(await store.queue!.offer(report())).toMatchObject([refused(remedy)]);
    expect((await store.stats()).unavailable).toContain(remedy);
    expect(await store.hosts({ limit: 1 })).toEqual([]);
    expect(await checkServers(optionsOf(deployment), { layout, prefix: "monitor" })).toEqual([
      expect.stringContaining(remedy),
    ]);
    const careless = await open(deployment, { acceptsLoss: true });
    expect(await careless.write()).toMatchObject({ status: "stored" });
  });

  it("follows a change of the policy, and records evicted keys as a loss", async () => {
    await using deployment = await startDeployment("standalone");
    const server = deployment.servers[0]!;
    const { store, write } = await open(deployment);
    expect(await write()).toMatchObject({ status: "stored", durability: "process" });
    await admin(server, "CONFIG", "SET", "maxmemory-policy", "volatile-lru");
    await admin(server, "CONFIG", "SET", "maxmemory", "1");
    await admin(server, "CONFIG", "SET", "maxmemory", "64mb");
    await expect.poll(write, waiting).toMatchObject(refused("maxmemory-policy volatile-lru"));
    await expect
      .poll(() => store.lossRecords(), waiting)
      .toContainEqual(expect.objectContaining({ reason: expect.stringMatching(/has evicted \d+ keys/) }));
    await admin(server, "CONFIG", "SET", "maxmemory-policy", "noeviction");
    await expect.poll(write, waiting).toMatchObject({ status: "stored" });
  });

  it("accepts a replica in place of the append-only file, also while that is away", async () => {
    await using primary = await startDeployment("standalone", { directives: withoutAof });
    await using replica = await startDeployment("standalone", { directives: withoutAof });
    expect(await (await open(primary)).write()).toMatchObject({ status: "stored", durability: "memory" });
    const { store, write } = await open(primary, { requiresPersistence: true });
    expect(await write()).toMatchObject(refused("CONFIG SET appendonly yes"));
    await replicate(replica, primary);
    await expect.poll(write, waiting).toMatchObject({ status: "stored", durability: "process", copies: 2 });
    const alone = await open(primary, { requiresPersistence: true, copies: 1 });
    expect(await alone.write()).toMatchObject(refused("appendonly no"));

    await replica.servers[0]!.kill();
    expect(await write()).toMatchObject({ status: "stored", durability: "memory", copies: 1 });
    expect(await store.health()).toMatchObject([{ problem: undefined, hasOnlyCopy: true }]);
    const restarted = await open(primary, { requiresPersistence: true });
    expect(await restarted.write()).toMatchObject({ status: "stored" });
  });

  it("acknowledges nothing that a hung or promoted replica lacks", async () => {
    await using primary = await startDeployment("standalone");
    await using replica = await startDeployment("standalone");
    const { store, write } = await open(primary);
    await replicate(replica, primary);
    await expect.poll(write, waiting).toMatchObject({ status: "stored", copies: 2 });
    replica.servers[0]!.signal("SIGSTOP");
    expect(await write()).toMatchObject(refused("1 of 2 copies"));
    expect(await store.queue!.offer(report())).toMatchObject([refused("1 of 2 copies")]);
    replica.servers[0]!.signal("SIGCONT");
    await expect.poll(write, waiting).toMatchObject({ status: "stored", copies: 2 });
    await admin(replica.servers[0]!, "REPLICAOF", "NO", "ONE");
    expect(await write()).toMatchObject(refused("1 of 2 copies"));
  });

  it.each([
    ["sentinel", 3],
    ["cluster", 2],
  ] as const)("waits for all replicas of a %s deployment", async (kind, copies) => {
    await using deployment = await startDeployment(kind);
    const { write } = await open(deployment);
    await expect.poll(write, waiting).toMatchObject({ status: "stored", copies });
  });
});
