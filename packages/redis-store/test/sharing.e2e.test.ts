import { allTime } from "@mon/store/internal";
import { ChunkMaker } from "@mon/store-engine/internal";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import type { RedisServer } from "../../../tools/harness/redis/redis-server.ts";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { until } from "../../../tools/harness/until.ts";
import { EngineProcess, keptMs, report, t0, whenAvailable } from "./support/engine-process.ts";
import { admin, optionsOf, textOf } from "./support/servers.ts";
import { compareWithModel } from "./support/sharing-model.ts";

const makers = [0, 1, 2].map(() => new ChunkMaker());
afterAll(() => Promise.all(makers.map((maker) => maker.close())));

describe.each(["sentinel", "cluster"] as const)("%s", (kind) => {
  let deployment: RedisDeployment;
  beforeAll(async () => {
    deployment = await startDeployment(kind);
  });
  afterAll(() => deployment.stop());

  const first = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 31));
  it.each(Array.from({ length: seededCount(kind === "cluster" ? 4 : 1, 20) }, (_, i) => first + i))(
    "three processes equal a store in memory (P3, P5, P9), seed %i",
    (seed) => compareWithModel({ servers: optionsOf(deployment), makers }, seed, seededCount(15, 30)),
    120_000,
  );

  async function serversWithRole(role: string): Promise<RedisServer[]> {
    const infos = await Promise.all(deployment.servers.map((server) => admin(server, "INFO", "replication")));
    return deployment.servers.filter((_, i) => textOf(infos[i]!).includes(`role:${role}`));
  }

  it("a failover between a flush and the deletion of its journal loses nothing (P3)", async () => {
    let nowMs = t0;
    const deps = { servers: optionsOf(deployment), now: () => nowMs };
    const writer = await EngineProcess.start({ ...deps, maker: makers[0]! });
    const reader = await EngineProcess.start({ ...deps, maker: makers[1]! });
    await writer.write(report(1));
    const [primaries, replicas] = [await serversWithRole("master"), await serversWithRole("slave")];
    const hasKeys = async (server: RedisServer, pattern: string): Promise<boolean> =>
      ((await admin(server, "KEYS", pattern)) as unknown[]).length > 0;
    const offsetOf = async (server: RedisServer): Promise<[id: string, offset: number]> => {
      const info = textOf(await admin(server, "INFO", "replication"));
      return [/master_replid:(\w+)/.exec(info)![1]!, Number(/master_repl_offset:(\d+)/.exec(info)![1])];
    };
    const written = new Map(await Promise.all(primaries.map(offsetOf)));
    await until("the replicas to have the journal", async () =>
      (await Promise.all(replicas.map(offsetOf))).every(([id, offset]) => offset >= written.get(id)!),
    );

    try {
      for (const replica of replicas) replica.signal("SIGSTOP");
      for (const primary of primaries) await admin(primary, "CLIENT", "KILL", "TYPE", "replica");
      await writer.store.pack(allTime.endMs);
      for (const primary of primaries) if (await hasKeys(primary, "monitor:blob:*")) await primary.kill();
    } finally {
      for (const replica of replicas) replica.signal("SIGCONT");
    }
    expect(primaries.filter(({ isRunning }) => !isRunning)).toHaveLength(1);

    await writer.writeAgain(report(2));
    for (let round = 0; round < 3; round++) {
      nowMs += keptMs;
      await whenAvailable(() => reader.store.pack(allTime.endMs), 60_000);
    }
    for (const process of [writer, reader, await EngineProcess.start({ ...deps, maker: makers[2]! })])
      expect(await process.read()).toEqual({ values: [1, 2], isPartial: false });
  }, 120_000);
});
