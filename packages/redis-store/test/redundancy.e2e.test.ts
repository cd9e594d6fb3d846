import { expect, onTestFinished, test } from "vitest";
import { type RedisDeployment, serversOf, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import { admin } from "./support/servers.ts";

const timeout = 300_000;
const one = (pattern: RegExp): unknown[] => [expect.stringMatching(pattern)];

/** Opens a store of each layout, and returns a function that waits until both have some statistics, and no damage. */
async function openLayouts(
  deployment: RedisDeployment,
  login = {},
): Promise<(ofPacked: object, ofPlain?: object) => Promise<void>> {
  const servers = { ...serversOf(deployment), ...login, refreshIntervalMs: 500 };
  const stores = [RedisStore, PlainRedisStore].map(
    (Store) => new Store({ servers, now: Date.now, options: { prefix: Store.name } }),
  );
  for (const store of stores) {
    onTestFinished(() => store.close());
    await store.open();
  }
  return async (ofPacked, ofPlain = ofPacked) => {
    for (const [i, expected] of [ofPacked, ofPlain].entries())
      await expect.poll(() => stores[i]!.stats(), waiting).toMatchObject({ damage: [], ...expected });
  };
}

test("a shard that refuses writes or is down is unavailable, and not damaged", { timeout }, async () => {
  const directives = { "cluster-require-full-coverage": "no" };
  await using deployment = await startDeployment("cluster", { clusterReplicas: 0, directives });
  const expectStats = await openLayouts(deployment);
  const [other, ofManifest] = [deployment.servers[1]!, deployment.servers[2]!];
  // The packed layout stores no report without the shard of its manifest.
  const expectRefusal = (server: typeof other, reason: RegExp): Promise<void> => {
    const ofShard = { unavailableShards: one(reason) };
    return expectStats(
      server === ofManifest ? { unavailable: expect.stringMatching(reason) } : ofShard,
      ofShard,
    );
  };
  for (const server of [other, ofManifest]) {
    for (const [setting, reason] of [
      ["min-replicas-to-write", /NOREPLICAS/],
      ["maxmemory", /OOM/],
    ] as const) {
      await admin(server, "CONFIG", "SET", setting, "1");
      await expectRefusal(server, reason);
      await admin(server, "CONFIG", "SET", setting, "0");
      await expectStats({ unavailableShards: [] });
    }
    await server.kill();
    await expectRefusal(server, new RegExp(`:${server.port}`));
    await server.start();
    await expectStats({ unavailableShards: [] });
  }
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

test("names each replica that could not take over, and the refusal of one that has", {
  timeout,
}, async () => {
  await using deployment = await startDeployment("sentinel", { directives: { appendonly: "yes" } });
  const { servers, sentinels, masterName } = deployment;
  const [, replica, spare] = [servers[0]!, servers[1]!, servers[2]!];
  for (const server of servers) await admin(server, "ACL", "SETUSER", "mon", "on", ">secret", "~*", "+@all");
  const expectStats = await openLayouts(deployment, { username: "mon", password: "secret" });
  await admin(spare, "CONFIG", "SET", "replica-priority", "0");
  const noneLeft = one(/no usable replica left/);
  for (const [change, undo, warnings] of [
    [
      "CONFIG SET replica-priority 0",
      "CONFIG SET replica-priority 100",
      one(/no replica in sync that can be promoted/),
    ],
    [
      "CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru",
      "CONFIG SET maxmemory 0",
      one(/has maxmemory-policy allkeys-lru/),
    ],
    [
      "ACL SETUSER mon resetkeys ~other:*",
      "ACL SETUSER mon ~*",
      [...noneLeft, ...one(/refuses the broker \(NOPERM/)],
    ],
  ] as const) {
    await admin(replica, ...(change.split(" ") as [string]));
    await expectStats({ redundancyWarnings: warnings });
    await admin(replica, ...(undo.split(" ") as [string]));
    await expectStats({ redundancyWarnings: [] });
  }
  await admin(replica, "ACL", "DELUSER", "mon");
  await expectStats({
    redundancyWarnings: [...noneLeft, ...one(new RegExp(`:${replica.port} refuses the broker \\(WRONGPASS`))],
  });
  await admin(spare, "SHUTDOWN", "NOSAVE").catch(() => {});
  // The former primary would otherwise go on taking the stores' marks, which the failover then loses.
  await admin(servers[0]!, "CONFIG", "SET", "min-replicas-to-write", "1");
  await expect
    .poll(() => admin(sentinels[0]!, "SENTINEL", "FAILOVER", masterName!).then(String, String), waiting)
    .toBe("OK");
  await expectStats({ unavailable: expect.stringMatching(new RegExp(`:${replica.port}: WRONGPASS`)) });
  await admin(replica, "ACL", "SETUSER", "mon", "on", ">secret", "~*", "+@all");
  await expectStats({ unavailableShards: [] });
});

test("keeps its connections when another group of its sentinels fails over", { timeout }, async () => {
  await using deployment = await startDeployment("sentinel", { directives: { appendonly: "yes" } });
  await using other = await startDeployment("sentinel");
  const sentinel = deployment.sentinels[0]!;
  await admin(sentinel, "SENTINEL", "MONITOR", "other", "127.0.0.1", `${other.servers[0]!.port}`, "1");
  for (const one of other.sentinels) await one.kill();
  const store = new PlainRedisStore({ servers: serversOf(deployment), now: Date.now });
  onTestFinished(() => store.close());
  await store.open();
  await expect
    .poll(() => admin(sentinel, "SENTINEL", "FAILOVER", "other").then(String, String), waiting)
    .toBe("OK");
  const portOfOther = async () => {
    const [, port] = (await admin(sentinel, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "other")) as Uint8Array[];
    return Buffer.from(port!).toString();
  };
  await expect.poll(portOfOther, waiting).not.toBe(`${other.servers[0]!.port}`);
  expect((await store.stats()).unavailable).toBeUndefined();
  expect(store.servers.use().map(({ broken }) => broken)).toEqual([0, 0]);
});
