import { expect, onTestFinished, test } from "vitest";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import { resolveServersOptions, type ServersOptions } from "../src/options.ts";
import { discoverTopology } from "../src/servers/topology-source.ts";
import { bulk, startScripted } from "./support/scripted-server.ts";
import { report } from "./support/segment-store.ts";

/** What a fake sentinel reports. */
interface View {
  port: number;
  epoch: number;
  replicas: readonly Record<string, string>[];
}

const list = (items: readonly string[]): string => `*${items.length}\r\n${items.join("")}`;
const record = (fields: Record<string, string>): string => list(Object.entries(fields).flat().map(bulk));

async function startSentinel(view: View): Promise<ServersOptions> {
  const { port } = await startScripted(([name = "", part]) => {
    if (name === "info") return bulk("redis_version:7.0.15\r\nredis_mode:sentinel\r\n");
    if (name === "subscribe") return list([bulk(name), bulk(part!), ":1\r\n"]);
    if (part === "MASTER") return record({ "config-epoch": `${view.epoch}` });
    if (part === "GET-MASTER-ADDR-BY-NAME") return list(["127.0.0.1", `${view.port}`].map(bulk));
    return part === "REPLICAS" ? list(view.replicas.map(record)) : "+OK\r\n";
  });
  return { sentinels: [`127.0.0.1:${port}`], masterName: "mon" };
}

test("a server that a sentinel lists at two addresses is one replica", async () => {
  const { port } = await startScripted(() => bulk("redis_version:7.0.15\r\nrole:master\r\nrun_id:p\r\n"));
  const replicas = [
    ["localhost", "1", "a", "slave"],
    ["127.0.0.1", "1", "a", "slave"],
    ["localhost", "2", "b", "slave,s_down"],
    ["127.0.0.1", "2", "b", "slave"],
    ["localhost", "3", "c", "slave,s_down"],
    ["127.0.0.1", "3", "c", "slave,s_down"],
    ["127.0.0.1", "4", "", "slave,disconnected"],
    ["127.0.0.1", "5", "", "slave,disconnected"],
    ["localhost", `${port}`, "p", "slave"],
  ].map(([ip = "", port = "", runid = "", flags = ""]) => ({ ip, port, runid, flags }));
  const options = resolveServersOptions(await startSentinel({ port, epoch: 1, replicas }));
  expect((await discoverTopology(options)).shards).toMatchObject([
    {
      replicas: [
        { host: "localhost", port: 1 },
        { host: "127.0.0.1", port: 2 },
      ],
      replicaAliases: [{ host: "127.0.0.1", port: 1 }],
      absentReplicas: [{ port: 3 }, { port: 4 }, { port: 5 }],
    },
  ]);
});

test.each([
  ["packed", RedisStore],
  ["plain", PlainRedisStore],
])(
  "the %s layout names a new primary that it cannot use, and the cause there",
  async (_layout, Store) => {
    await using deployment = await startDeployment("standalone");
    const old = deployment.servers[0]!;
    const view: View = { port: old.port, epoch: 1, replicas: [] };
    const store = new Store({ servers: await startSentinel(view), now: Date.now });
    onTestFinished(() => store.close());
    await store.open();
    const { port } = await startScripted(() => "-ERR max number of clients reached\r\n");
    Object.assign(view, { port, epoch: 2 });
    await old.kill();

    const cause = expect.stringMatching(
      new RegExp(`new primary .* redis at 127.0.0.1:${port}: ERR max number`),
    );
    await expect.poll(() => store.stats(), waiting).toMatchObject({ unavailable: cause });
    const write = (): Promise<unknown> => store.write([report("h", Date.now(), { a: 0 })]);
    await expect.poll(write, waiting).toMatchObject([{ status: "retry", reason: cause }]);
    await expect(store.checkForLosses()).rejects.toMatchObject({ message: cause });

    await old.start();
    Object.assign(view, { port: old.port, epoch: 3 });
    await expect.poll(write, waiting).toMatchObject([{ status: "stored" }]);
  },
  120_000,
);
