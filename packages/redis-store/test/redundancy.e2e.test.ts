import { expect, onTestFinished, test } from "vitest";
import { type RedisDeployment, serversOf, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import { admin } from "./support/servers.ts";

const timeout = 300_000;
const one = (pattern: RegExp): unknown[] => [expect.stringMatching(pattern)];

/** Opens a store of each layout, and returns a function that waits until both have some statistics, and no damage. */
async function openLayouts(deployment: RedisDeployment): Promise<(expected: object) => Promise<void>> {
  const servers = { ...serversOf(deployment), refreshIntervalMs: 500 };
  const stores = [RedisStore, PlainRedisStore].map(
    (Store) => new Store({ servers, now: Date.now, options: { prefix: Store.name } }),
  );
  for (const store of stores) {
    onTestFinished(() => store.close());
    await store.open();
  }
  return async (expected) => {
    for (const store of stores)
      await expect.poll(() => store.stats(), waiting).toMatchObject({ damage: [], ...expected });
  };
}

test("a shard that refuses writes or is down is unavailable, and not damaged", { timeout }, async () => {
  const directives = { "cluster-require-full-coverage": "no" };
  await using deployment = await startDeployment("cluster", { clusterReplicas: 0, directives });
  const expectStats = await openLayouts(deployment);
  const server = deployment.servers[2]!;
  for (const [setting, reason] of [
    ["min-replicas-to-write", /NOREPLICAS/],
    ["maxmemory", /OOM/],
  ] as const) {
    await admin(server, "CONFIG", "SET", setting, "1");
    await expectStats({ unavailableShards: one(reason) });
    await admin(server, "CONFIG", "SET", setting, "0");
    await expectStats({ unavailableShards: [] });
  }
  await server.kill();
  await expectStats({ unavailableShards: one(new RegExp(`:${server.port}`)) });
});

test("a primary with two replicas and three sentinels survives a failure, and warns of the next", {
  timeout,
}, async () => {
  const directives = { "min-replicas-to-write": 1, appendonly: "yes" };
  await using deployment = await startDeployment("sentinel", { directives });
  const expectStats = await openLayouts(deployment);
  const { servers, sentinels } = deployment;
  await expectStats({ redundancyWarnings: [] });
  await servers[0]!.kill();
  // Only a primary that accepts writes gets this warning.
  await expectStats({ redundancyWarnings: one(/one more failure stops its writes/) });
  await servers[0]!.start();
  await expectStats({ unavailableShards: [], redundancyWarnings: [] });
  for (const sentinel of sentinels.slice(1)) await sentinel.kill();
  await expectStats({ redundancyWarnings: one(/too few reachable sentinels/) });
});
