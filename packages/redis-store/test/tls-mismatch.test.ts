import { expect, it } from "vitest";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { PlainRedisStore, RedisStore } from "../src/index.ts";

it.each([
  ["packed", RedisStore],
  ["plain", PlainRedisStore],
])("the %s layout names TLS as the cause when only the client uses it", async (_layout, Store) => {
  await using deployment = await startDeployment("standalone");
  const servers = { url: `rediss://${deployment.addresses[0]}`, connectTimeoutMs: 300 };
  await expect(new Store({ servers, now: Date.now }).open()).rejects.toThrow(
    "the server does not use TLS on this port",
  );
  await deployment.servers[0]!.stop();
  await expect(new Store({ servers, now: Date.now }).open()).rejects.toThrow("ECONNREFUSED");
});
