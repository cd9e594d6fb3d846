import { fragmentFromSamples } from "@mon/store";
import type { Loss } from "@mon/store/internal";
import { describe, expect, it, onTestFinished } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { PlainRedisStore, RedisStore } from "../src/index.ts";
import type { LastWrites } from "../src/servers/write-marks.ts";
import { admin, optionsOf, textOf } from "./support/servers.ts";

type Store = RedisStore | PlainRedisStore;

/** What a process saves for the next one. */
interface Saved {
  lastStoreId?: string | undefined;
  lastWrites?: LastWrites | undefined;
}

const snapshots = { save: "3600 1", appendonly: "no" };
const shards = {
  clusterReplicas: 0,
  downAfterMs: 60_000,
  directives: { ...snapshots, "cluster-require-full-coverage": "no" },
} as const;

const emptied = ({ port }: { port: number }) => ({
  reason: `redis at 127.0.0.1:${port} came back without the data it had`,
});

/** The packed layout also records a lost manifest, if a segment has outlived it. That depends on where the segments are. */
async function lossesOfServers(store: Store): Promise<Loss[]> {
  return (await store.lossRecords()).filter(({ reason }) => !reason.startsWith("redis has lost stored data"));
}

async function write(store: Store, timestampMs = Date.now()): Promise<void> {
  const fragments = Array.from({ length: 12 }, (_, i) =>
    fragmentFromSamples(`web-${i}`, timestampMs, [{ name: "a", value: 1 }]),
  );
  await until("the write", async () =>
    (await store.write(fragments)).every(({ status }) => status === "stored"),
  );
}

describe.each([
  ["packed", RedisStore],
  ["plain", PlainRedisStore],
])("with the %s layout (R27)", (_, Layout) => {
  async function open(deployment: RedisDeployment, saved: Saved): Promise<Store> {
    const onLastWrites = (last: LastWrites): void => {
      saved.lastWrites = last;
    };
    const store = new Layout({ servers: optionsOf(deployment), now: Date.now, ...saved, onLastWrites });
    onTestFinished(() => store.close());
    await store.open();
    saved.lastStoreId = store.storeId;
    return store;
  }

  /** Runs a process that writes and stops. */
  async function fill(deployment: RedisDeployment, saved: Saved = {}, timestampMs?: number): Promise<Saved> {
    await using store = await open(deployment, saved);
    await write(store, timestampMs);
    return saved;
  }

  async function lossesAtStart(deployment: RedisDeployment, saved: Saved) {
    await using store = await open(deployment, saved);
    return await lossesOfServers(store);
  }

  it("a start finds an emptied shard until the loss was fetched, also with the file of 0.4.0", async () => {
    await using deployment = await startDeployment("cluster", shards);
    const shard = deployment.servers[2]!;
    const saved = await fill(deployment);
    const other = await fill(deployment);
    expect(await lossesAtStart(deployment, saved)).toEqual([]);
    await admin(shard, "FLUSHALL");
    await (await open(deployment, saved)).close();
    expect(await lossesAtStart(deployment, saved)).toMatchObject([emptied(shard)]);
    expect(await lossesAtStart(deployment, saved)).toEqual([]);

    const { writer, marks } = other.lastWrites!;
    expect(await lossesAtStart(deployment, { ...other, lastWrites: { writer, marks } })).toMatchObject([
      emptied(shard),
    ]);
  });

  it("a shard that is away at the start is checked when it returns, and hides no other loss", async () => {
    await using deployment = await startDeployment("cluster", shards);
    const [, flushed, away] = deployment.servers;
    const saved = await fill(deployment);
    await admin(flushed!, "FLUSHALL");
    await away!.kill();
    await using store = await open(deployment, saved);
    expect(await store.lossRecords()).toMatchObject([emptied(flushed!)]);
    await expect(store.checkForLosses()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    await away!.start();
    await expect
      .poll(() => lossesOfServers(store), { timeout: 60_000 })
      .toMatchObject([emptied(flushed!), emptied(away!)]);
  });

  it("a start finds a removed shard whose slots another has taken, under other addresses", async () => {
    await using deployment = await startDeployment("cluster", shards);
    const [heir, second, gone] = deployment.servers;
    const { lastWrites } = await fill(deployment);
    const goneId = textOf(await admin(gone!, "CLUSTER", "MYID"));
    await gone!.kill();
    for (const server of [heir!, second!]) await admin(server, "CLUSTER", "FORGET", goneId);
    await admin(heir!, "CLUSTER", "ADDSLOTS", ...Array.from({ length: 5_461 }, (_, i) => `${10_923 + i}`));
    await until("all slots", async () =>
      textOf(await admin(second!, "CLUSTER", "INFO")).includes("slots_ok:16384"),
    );
    const rest = { ...deployment, addresses: deployment.addresses.slice(0, 2) };
    expect(await lossesAtStart(rest, { lastWrites })).toMatchObject([emptied(heir!)]);
  });

  it("a start finds an emptied primary behind sentinels, and ignores the marks of another store", async () => {
    await using deployment = await startDeployment("sentinel");
    const primary = deployment.servers[0]!;
    const saved = await fill(deployment);
    const before = { ...saved };
    await admin(primary, "FLUSHALL");
    expect(await lossesAtStart(deployment, saved)).toMatchObject([
      { ...emptied(primary), copies: [{ storeId: before.lastStoreId }] },
    ]);
    expect(await lossesAtStart(deployment, { lastWrites: before.lastWrites })).toEqual([]);
  });

  it("a start finds an older copy with its late samples, and one from before the writer's first mark", async () => {
    await using deployment = await startDeployment("standalone", { directives: snapshots });
    const server = deployment.servers[0]!;
    const saved = await fill(deployment);
    await admin(server, "SAVE");
    const lateMs = Date.now() - 1_800_000;
    await fill(deployment, saved, lateMs);
    const newcomer = await fill(deployment);
    await server.kill();
    await server.start();
    expect(await lossesAtStart(deployment, newcomer)).toMatchObject([emptied(server)]);
    expect(await lossesAtStart(deployment, saved)).toMatchObject([
      { reason: expect.stringContaining("older copy"), range: { startMs: lateMs } },
    ]);
  });

  it("a check works on a full server, and finds a loss before the periodic checks do", async () => {
    await using deployment = await startDeployment("standalone");
    const server = deployment.servers[0]!;
    await using store = await open(deployment, {});
    await admin(server, "CONFIG", "SET", "maxmemory", "1");
    await store.checkForLosses();
    expect(await store.lossRecords()).toEqual([]);
    await admin(server, "CONFIG", "SET", "maxmemory", "0");
    await admin(server, "FLUSHALL");
    await store.checkForLosses();
    expect(await store.lossRecords()).toMatchObject([emptied(server)]);
  });
});
