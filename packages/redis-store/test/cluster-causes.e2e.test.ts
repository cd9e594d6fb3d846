import { expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../tools/harness/free-port.ts";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { waiting } from "../../../tools/harness/waiting.ts";
import { checkServers } from "../src/check-servers.ts";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import { slotOf } from "../src/servers/slot.ts";
import { hasTag } from "../src/servers/store-marks.ts";
import { report, store, valuesOf } from "./support/segment-store.ts";
import { admin, optionsOf, serverAt, textOf } from "./support/servers.ts";

const timeout = 180_000;

test("the check of a cluster names all commands that the user lacks", { timeout }, async () => {
  await using deployment = await startDeployment("cluster", { clusterReplicas: 0 });
  for (const server of deployment.servers)
    await admin(
      server,
      "ACL",
      "SETUSER",
      "mon",
      "on",
      ">x",
      "~*",
      "+@all",
      "-lset",
      "-cluster|countkeysinslot",
    );
  const servers = { ...optionsOf(deployment), username: "mon", password: "x" };
  await expect(checkServers(servers, { prefix: "monitor" })).rejects.toThrow(
    "run ACL SETUSER mon +lset '+cluster|countkeysinslot',",
  );
});

test("while its slot moves, a plain report is not in the index before it is stored", {
  timeout,
}, async () => {
  await using deployment = await startDeployment("cluster", { clusterReplicas: 0, downAfterMs: 30_000 });
  const plain = new PlainRedisStore({ servers: optionsOf(deployment), now: Date.now });
  onTestFinished(() => plain.close());
  await plain.open();
  const nowMs = Date.now();
  await store(plain, report("h", nowMs, { a: 0 }));
  const source = serverAt(deployment, plain.servers.primaries().find((one) => hasTag(one, "h"))!.address);
  const target = deployment.servers.find((server) => server !== source)!;
  const slot = `${slotOf("h")}`;
  await admin(
    target,
    "CLUSTER",
    "SETSLOT",
    slot,
    "IMPORTING",
    textOf(await admin(source, "CLUSTER", "MYID")),
  );
  await admin(
    source,
    "CLUSTER",
    "SETSLOT",
    slot,
    "MIGRATING",
    textOf(await admin(target, "CLUSTER", "MYID")),
  );
  await store(plain, report("h", nowMs + 1, { a: 1 }));
  await admin(target, "CONFIG", "SET", "min-replicas-to-write", "1");
  expect(await plain.write([report("h", nowMs + 2, { a: 2 })])).toMatchObject([
    { status: "retry", reason: expect.stringMatching(/\(NOREPLICAS\)$/) },
  ]);
  await admin(target, "CONFIG", "SET", "min-replicas-to-write", "0");
  expect(await valuesOf(plain)).toEqual({ "h a": [0, 1] });
});

test.each(["WRONGPASS", "ECONNREFUSED"])(
  "both layouts name %s at a promoted replica",
  { timeout },
  async (cause) => {
    await using deployment = await startDeployment("cluster", { downAfterMs: 5_000 });
    for (const server of deployment.servers)
      await admin(server, "ACL", "SETUSER", "mon", "on", ">x", "~*", "+@all");
    const servers = { ...optionsOf(deployment), username: "mon", password: "x", refreshIntervalMs: 500 };
    const stores = [RedisStore, PlainRedisStore].map(
      (Store) => new Store({ servers, now: Date.now, options: { prefix: Store.name } }),
    );
    for (const one of stores) {
      onTestFinished(() => one.close());
      await one.open();
    }
    const replica = deployment.servers[3]!;
    const port = cause === "WRONGPASS" ? replica.port : (await freePorts(1))[0]!;
    if (cause === "WRONGPASS") await admin(replica, "ACL", "DELUSER", "mon");
    else await admin(replica, "CONFIG", "SET", "cluster-announce-port", `${port}`);
    await admin(replica, "CLUSTER", "FAILOVER", "TAKEOVER");
    for (const one of stores) {
      const problems = async (): Promise<string> => {
        const { unavailable, unavailableShards } = await one.stats();
        return unavailable ?? String(unavailableShards);
      };
      await expect.poll(problems, waiting).toMatch(new RegExp(`redis at 127.0.0.1:${port}\\b.*${cause}`));
    }
  },
);
