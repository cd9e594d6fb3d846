import { fragmentFromSamples } from "@mon/store";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { until } from "../../../tools/harness/until.ts";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const now = Date.now;
const write = (store: PlainRedisStore) =>
  store.write([fragmentFromSamples("web-1", now(), [{ name: "v", value: 1 }])]);
const usedDatabases = async () => (await server.redis.info("keyspace")).match(/db\d+/g) ?? [];
const setAcl = (rule: string) => server.redis.acl("SETUSER", "default", rule);

beforeEach(async () => {
  await setAcl("+@all");
  await server.redis.flushall();
});

it("refuses a database that the server does not have", async () => {
  const client = server.redis.duplicate({ db: 99, lazyConnect: true });
  for (const servers of [{ url: `${server.options.url}/99` }, { client }]) {
    await using store = new PlainRedisStore({ servers, now });
    await expect(store.open()).rejects.toMatchObject({
      code: "STORE_UNAVAILABLE",
      message: expect.stringContaining("DB index is out of range"),
    });
  }
  expect(await usedDatabases()).toEqual([]);
});

it("stays disconnected while it cannot select its database again", async () => {
  await using store = new PlainRedisStore({ servers: { ...server.options, database: 2 }, now });
  await store.open();
  await setAcl("-select");
  await server.redis.client("KILL", "TYPE", "NORMAL");
  await until("SELECT to fail", () =>
    store.servers.use().every(({ failure }) => failure?.includes("NOPERM")),
  );
  await setAcl("+select");
  await until("new connections", () => store.servers.use().every(({ failure }) => failure === undefined));
  await write(store);
  expect(await usedDatabases()).toEqual(["db2"]);
});

it("uses the database that the caller's client has selected", async () => {
  const client = server.redis.duplicate({ db: 3 });
  onTestFinished(() => client.disconnect());
  await client.select(15);
  await using store = new PlainRedisStore({ servers: { client }, now });
  await store.open();
  await write(store);
  expect(await usedDatabases()).toEqual(["db15"]);
});

it("opens once the causes of earlier failures are gone", async () => {
  const deps = { servers: { ...server.options, database: 2 }, now };
  await using packed = new RedisStore(deps);
  await packed.open();
  await packed.close();
  await using store = new PlainRedisStore(deps);
  await setAcl("-select");
  await expect(store.open()).rejects.toThrow("NOPERM");
  await setAcl("+select");
  await expect(store.open()).rejects.toMatchObject({ code: "STORE_UNUSABLE" });
  await server.redis.flushall();
  await store.open();
  await write(store);
  expect(await store.latest(["web-1"])).toHaveLength(1);
});
