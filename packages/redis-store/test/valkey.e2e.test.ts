import { spawnSync } from "node:child_process";
import { type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type DeploymentKind,
  deploymentKinds,
  type RedisDeployment,
  startDeployment,
} from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import type { RedisStore } from "../src/index.ts";
import { openStore, serverAt } from "./support/servers.ts";

const program = "valkey-server";
/** `Valkey server v=9.1.0 …`; not there where the set-up could not install it. */
const version = / v=(\S+)/.exec(spawnSync(program, ["--version"], { encoding: "utf8" }).stdout)?.[1];

/** Enough for each primary of a cluster to have some. */
const hostIds = Array.from({ length: 12 }, (_, i) => `host-${i}`);

function reports(value: number): Fragment[] {
  const sample = { name: "load", labels: [], kind: Kind.gauge, value, flags: 0 };
  return hostIds.map((hostId) => fragmentFromSamples(hostId, Date.now(), [sample]));
}

async function persist(store: RedisStore, fragments: readonly Fragment[]): Promise<void> {
  await until("all reports to be stored", async () =>
    (await store.write(fragments)).every(({ status }) => status === "stored"),
  );
}

/** Values of all hosts, the oldest first. */
async function valuesOf(store: RedisStore): Promise<number[][]> {
  return Promise.all(
    hostIds.map(async (hostId) => {
      const values: number[] = [];
      for await (const { columns } of store.read({ hostId, startMs: 0, endMs: 8e15 }))
        for (const column of columns) values.push(...column.values);
      return values;
    }),
  );
}

describe.runIf(version !== undefined)("on Valkey", () => {
  let deployments: Readonly<Record<DeploymentKind, RedisDeployment>>;

  beforeAll(async () => {
    const start = (kind: DeploymentKind) => startDeployment(kind, { program, downAfterMs: 1000 });
    const [standalone, sentinel, cluster] = await Promise.all([
      start("standalone"),
      start("sentinel"),
      start("cluster"),
    ]);
    deployments = { standalone, sentinel, cluster };
  });

  afterAll(async () => {
    await Promise.all(Object.values(deployments ?? {}).map((deployment) => deployment.stop()));
  });

  test.each(deploymentKinds)("%s: is known for what it is, and gives back what was written", async (kind) => {
    const store = await openStore(deployments[kind]);
    expect(store.servers).toMatchObject({ deployment: kind });
    for (const facts of store.servers!.facts()) expect(facts).toMatchObject({ version });
    await persist(store, reports(1));
    expect(await valuesOf(store)).toEqual(hostIds.map(() => [1]));
  });

  test.each(["sentinel", "cluster"] as const)("%s: outlives a primary", async (kind) => {
    const careful = await openStore(deployments[kind], { copies: 2, prefix: "failover" });
    await persist(careful, reports(1));
    // The replica that replaces it may have no replica itself.
    const store = await openStore(deployments[kind], { prefix: "failover" });
    await serverAt(deployments[kind], store.servers!.primaries()[0]!.address).kill();
    await persist(store, reports(2));
    expect(await valuesOf(store)).toEqual(hostIds.map(() => [1, 2]));
  });
});
