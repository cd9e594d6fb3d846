import { fragmentFromSamples } from "@mon/store";
import { Cluster, Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { PlainRedisStore } from "../src/index.ts";
import { resolveServersOptions, type ServersOptions } from "../src/options.ts";
import { withClientSettings } from "../src/plain/client-settings.ts";
import { createClient } from "../src/plain/ioredis-client.ts";
import { optionsOf } from "./support/servers.ts";

const lazyConnect = true;

function clientFor(servers: ServersOptions): Redis | Cluster {
  const { endpoint } = resolveServersOptions(servers);
  if (endpoint.deployment === "cluster") return new Cluster([...endpoint.nodes]);
  if (endpoint.deployment === "standalone")
    return new Redis({ ...endpoint.address, db: 3, stringNumbers: true });
  return new Redis({ sentinels: [...endpoint.sentinels], name: endpoint.masterName });
}

it.each(["standalone", "sentinel", "cluster"] as const)(
  "writes where the caller's %s client reads, and leaves it open",
  async (kind) => {
    await using deployment = await startDeployment(kind);
    const client = clientFor(optionsOf(deployment));
    onTestFinished(() => client.disconnect());
    await using store = new PlainRedisStore({ servers: { client }, now: Date.now });
    await store.open();
    const nowMs = Date.now();
    await store.write([fragmentFromSamples("web-1", nowMs, [{ name: "v", value: 7 }])]);
    await store.close();
    expect(await client.hget(`monitor:metrics:{web-1}:${nowMs}`, "data")).toContain('"value":7');
    expect(await client.quit()).toBe("OK");
  },
);

it("duplicates the client with queueing and resending off", () => {
  const client = new Redis("rediss://mon:p%40ss@[::1]:7000/2", { lazyConnect, reconnectOnError: () => 2 });
  const options = resolveServersOptions(withClientSettings({ client }));
  expect(options.endpoint).toMatchObject({ address: { host: "::1", port: 7000 } });
  expect(createClient(options, () => null).options).toMatchObject({
    username: "mon",
    password: "p@ss",
    db: 2,
    tls: {},
    enableOfflineQueue: false,
    autoResendUnfulfilledCommands: false,
    reconnectOnError: null,
  });
  expect(client.options).toMatchObject({ enableOfflineQueue: true, autoResendUnfulfilledCommands: true });
  expect(client.status).toBe("wait");
});

it("reads every form of a cluster's seed nodes", () => {
  const client = new Cluster(["redis://:secret@127.0.0.2:7000", "[::1]:7001", 7002, { host: "127.0.0.3" }], {
    lazyConnect,
  });
  expect(withClientSettings({ client })).toEqual({
    cluster: ["127.0.0.2:7000", "[::1]:7001", "127.0.0.1:7002", "127.0.0.3:6379"],
    password: "secret",
  });
});

it.each([
  ["set the store's options.prefix", { client: new Redis({ lazyConnect, keyPrefix: "app:" }) }],
  ["natMap is not supported", { client: new Cluster([7000], { lazyConnect, natMap: {} }) }],
  ["client and url both", { client: new Redis({ lazyConnect }), url: "redis://127.0.0.1" }],
  ["a Redis or Cluster of ioredis", { client: {} as never }],
])("refuses a client with the message: %s", (message, servers) => {
  expect(() => new PlainRedisStore({ servers, now: Date.now })).toThrow(message);
});
