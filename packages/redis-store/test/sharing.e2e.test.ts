import { fragmentFromSamples, type Series } from "@mon/store";
import { allTime } from "@mon/store/internal";
import { ChunkMaker } from "@mon/store-engine/internal";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import type { RedisServer } from "../../../tools/harness/redis/redis-server.ts";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { until } from "../../../tools/harness/until.ts";
import { contentOf, EngineProcess, keptMs, report, t0, whenAvailable } from "./support/engine-process.ts";
import { admin, optionsOf, textOf } from "./support/servers.ts";
import { compareWithModel } from "./support/sharing-model.ts";

const isFull = process.env.MON_TEST === "full";
const makers = [0, 1, 2].map(() => new ChunkMaker());
afterAll(() => Promise.all(makers.map((maker) => maker.close())));

describe.runIf(isFull).each(["sentinel", "cluster"] as const)("%s", (kind) => {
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
    await until("the segment to be there again", async () => {
      nowMs += keptMs;
      await whenAvailable(() => reader.store.pack(allTime.endMs), 60_000);
      return !(await reader.read()).isPartial;
    });
    for (const process of [writer, reader, await EngineProcess.start({ ...deps, maker: makers[2]! })])
      expect(await process.read()).toEqual({ values: [1, 2], isPartial: false });
  }, 120_000);
});

it("returns all that was acknowledged while three processes write, pack, retire, evict and delete at once (P5, P9)", async () => {
  await using deployment = await startDeployment("standalone");
  const retiring = { retireStaleMs: 0, retireSilentMs: 5_000, retireSeriesMin: 1, generationBytes: 2_000 };
  const processes: EngineProcess[] = [];
  for (const [i, maker] of makers.entries()) {
    const options = { ...retiring, ...(i === 0 && { hostBytesMax: 1 }) };
    const times = { silentMs: 60_000 };
    processes.push(
      await EngineProcess.start({ servers: optionsOf(deployment), now: Date.now, maker, options, times }),
    );
  }
  const hostIds = ["a", "b", "c", "d"];
  /** The newest acknowledged second of each series, by its host and pod. */
  const acknowledged = new Map<string, number>();
  const seconds = seededCount(60, 600);
  const startMs = Date.now() - 3_600_000;
  const sampleOf = (name: string, pod: string, value: number) => ({
    name,
    labels: { instance: "i", pod },
    value,
  });
  let writing = processes.length;

  const write = async ({ store }: EngineProcess, index: number): Promise<void> => {
    for (let second = index; second < seconds; second += processes.length) {
      const pods = [0, 1].map((age) => `p${Math.floor(second / 10) - age}`);
      const samples = pods.map((pod) => sampleOf("kept", pod, second));
      const fates = await store.write(
        hostIds.map((id) => fragmentFromSamples(id, startMs + 1_000 * second, samples)),
      );
      expect(fates.filter(({ status }) => status !== "stored")).toEqual([]);
      for (const key of hostIds.flatMap((id) => pods.map((pod) => `${id} ${pod}`)))
        acknowledged.set(key, Math.max(second, acknowledged.get(key) ?? 0));
    }
  };
  const check = async ({ store }: EngineProcess): Promise<void> => {
    const expected = new Map(acknowledged);
    const keyOf = (hostId: string, { labels }: Series): string => `${hostId} ${labels[1]!.value}`;
    const matchers = [{ label: "__name__", type: "=", value: "kept" }] as const;
    const last = (await store.latest(hostIds)).flatMap(({ hostId, samples }) =>
      samples.map((sample) => [keyOf(hostId, sample), sample.value] as const),
    );
    const selected = (await collect(store.select({ matchers, range: allTime }))).flatMap(({ hostId, runs }) =>
      runs.map(({ series, values }) => [keyOf(hostId, series), values.at(-1)!] as const),
    );
    for (const found of [new Map(last), new Map(selected)])
      expect([...expected].filter(([key, second]) => !(found.get(key)! >= second))).toEqual([]);
  };
  const writeAndDelete = async (): Promise<void> => {
    const matchers = [{ label: "__name__", type: "=", value: "deleted" }] as const;
    const [writer, deleter] = processes.toSorted(() => Math.random() - 0.5) as [EngineProcess, EngineProcess];
    await writer.write(fragmentFromSamples("a", startMs, [sampleOf("deleted", "x", 1)]));
    await deleter.store.deleteSamples({ selectors: [matchers], range: allTime });
    for (const { store } of processes) {
      expect(await collect(store.series({ matchers }))).toEqual([]);
      expect(await contentOf(store.select({ matchers, range: allTime }))).toEqual({
        values: [],
        isPartial: false,
      });
    }
  };
  const repeat = async (task: () => Promise<unknown>): Promise<void> => {
    while (writing > 0) await task();
  };
  await Promise.all([
    ...processes.map((process, index) => write(process, index).finally(() => writing--)),
    ...processes.map((process) => repeat(() => check(process))),
    ...processes.map(({ store }) => repeat(() => store.pack(0))),
    repeat(writeAndDelete),
  ]);

  for (const { store } of [...processes, ...processes]) await store.pack(allTime.endMs);
  for (const process of processes) {
    await check(process);
    expect(await process.store.stats()).toMatchObject({ series: acknowledged.size, damage: [] });
    expect((await process.store.stats()).retiredSeries).toBeGreaterThan(0);
    expect(process.warnings).toEqual([]);
  }
}, 600_000);
