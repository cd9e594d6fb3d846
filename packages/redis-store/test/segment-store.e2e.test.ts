import { allTime } from "@mon/store/internal";
import { Cluster, Redis } from "ioredis";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { addLeastUsers, deniedBy, leastUsers } from "../../../tools/harness/redis/least-acl.ts";
import { until } from "../../../tools/harness/until.ts";
import { putChunk, putFragment, putHost } from "./support/old-layout.ts";
import { dayMs, hurry, openStore, report, store, valuesOf } from "./support/segment-store.ts";
import { admin, optionsOf, textOf } from "./support/servers.ts";
import { migrationOf } from "./support/slot-migration.ts";

const nowMs = Date.now();
/** Enough for each primary of a cluster to have some. */
const hostIds = Array.from({ length: 10 }, (_, i) => `host-${i}`);
const uncached = { chunkCacheBytesMax: 0 };

describe.each([
  ["sentinel", 3],
  ["cluster", 2],
] as const)("%s", (kind, copies) => {
  let deployment: RedisDeployment;
  beforeAll(async () => {
    deployment = await startDeployment(kind, { downAfterMs: 60_000 });
  });
  afterAll(() => deployment.stop());

  async function replicaReads(): Promise<number> {
    const infos = await Promise.all(
      deployment.servers.map(async (one) => textOf(await admin(one, "INFO", "all"))),
    );
    const ofReplicas = infos.filter((info) => info.includes("role:slave"));
    return ofReplicas.reduce(
      (sum, info) => sum + Number(/cmdstat_getrange:calls=(\d+)/.exec(info)?.[1] ?? 0),
      0,
    );
  }

  it("the manual's user migrates a store and uses all of it", async () => {
    const { port } = deployment.servers[0]!;
    const redis = kind === "cluster" ? new Cluster([{ host: "127.0.0.1", port }]) : new Redis({ port });
    onTestFinished(() => redis.disconnect());
    for (const hostId of hostIds) {
      await putChunk(redis, report(hostId, nowMs - 3 * dayMs, { a: 1, b: 1 }));
      await putFragment(redis, report(hostId, nowMs - 1, { a: 2, b: 2 }));
      await putHost(redis, report(hostId, nowMs - 1, { a: 2, b: 2 }));
    }
    await addLeastUsers(deployment, "packed");
    const deps = { servers: { ...optionsOf(deployment), ...leastUsers }, options: uncached };
    const first = await openStore({ ...deps, migrates: true, engine: { wait: hurry } });
    await first.waitForMigration();
    await store(first, ...hostIds.map((hostId) => report(hostId, nowMs, { a: 3 })));
    await first.setMetadata("host-0", { os: "linux" });
    await first.close();

    const opened = await openStore(deps);
    await opened.deleteSamples({
      selectors: [[{ label: "__name__", type: "=", value: "b" }]],
      range: allTime,
    });
    await opened.pack(allTime.endMs);
    await opened.clean({ purgesMemory: true });
    expect(await valuesOf(opened, { ageMsMax: 10_000 })).toEqual(
      Object.fromEntries(hostIds.map((id) => [`${id} a`, [1, 2, 3]])),
    );
    expect(await opened.verify({ bytesPerSecondMax: Number.POSITIVE_INFINITY })).toMatchObject({
      damage: [],
    });
    await opened.trim(nowMs + 2 * dayMs);
    expect(await opened.stats()).toMatchObject({ damage: [] });
    expect(await deniedBy(deployment)).toEqual([]);
  });

  it("a write waits for the replicas that are in sync, and for a fixed number of copies (R10)", async () => {
    const servers = { ...optionsOf(deployment), waitTimeoutMs: 200 };
    const opened = await openStore({ servers, options: { prefix: "copies" } });
    const fixed = await openStore({ servers, options: { prefix: "fixed", copies } });
    expect(await opened.write([report("h", nowMs, { a: 1 })])).toEqual([
      { status: "stored", durability: "process", copies },
    ]);
    const primaryPorts = opened.servers!.primaries().map(({ address }) => address.port);
    const replicas = deployment.servers.filter(({ port }) => !primaryPorts.includes(port));
    for (const replica of replicas) replica.signal("SIGSTOP");
    try {
      for (const one of [opened, fixed])
        expect(await one.write([report("h", nowMs + 1, { a: 2 })])).toMatchObject([{ status: "retry" }]);
    } finally {
      for (const replica of replicas) replica.signal("SIGCONT");
    }
    for (const one of [opened, fixed])
      await until("a write with all copies", async () => {
        const [result] = await one.write([report("h", nowMs + 1, { a: 2 })]);
        return result?.status === "stored" && result.copies === copies;
      });
  });

  it("only a query that accepts a lag reads segments from replicas", async () => {
    const opened = await openStore({
      servers: optionsOf(deployment),
      options: { prefix: "reads", ...uncached },
    });
    await store(opened, report("h", nowMs, { a: 1 }));
    await opened.pack(allTime.endMs);
    const before = await replicaReads();
    expect(await valuesOf(opened)).toEqual({ "h a": [1] });
    expect(await replicaReads()).toBe(before);
    await until("a read from a replica", async () => {
      expect(await valuesOf(opened, { ageMsMax: 10_000 })).toEqual({ "h a": [1] });
      return (await replicaReads()) > before;
    });
  });

  it.runIf(kind === "cluster")("nothing is lost when the slots of all keys move", async () => {
    const deps = { servers: optionsOf(deployment), options: { prefix: "moved", ...uncached } };
    const opened = await openStore(deps);
    await store(opened, report("h", nowMs, { a: 0 }));
    await opened.pack(allTime.endMs);
    await store(opened, report("h", nowMs + 1, { a: 1 }));
    const found = await Promise.all(deployment.servers.map((server) => admin(server, "KEYS", "moved:*")));
    const keys = (found as Uint8Array[][])
      .flat()
      .map(textOf)
      .filter((key) => /:(blob|journal|manifest):/.test(key));
    const values = [0, 1];
    for (const tag of new Set(keys.map((key) => /\{(.*)\}/.exec(key)![1]!))) {
      const move = migrationOf(deployment, opened.servers!, tag);
      await move.begin();
      await move.finish();
      const next = report("h", nowMs + values.length, { a: values.length });
      values.push(values.length);
      await until("a write", async () => (await opened.write([next]))[0]!.status === "stored");
      expect(await valuesOf(opened)).toEqual({ "h a": values });
    }
    await opened.close();
    expect(await valuesOf(await openStore(deps))).toEqual({ "h a": values });
  });
});

it.each(["SIGKILL", "SIGSTOP"] as const)(
  "after %s of a primary without the manifest, a store opens, writes, flushes, and reads the rest (D2)",
  async (signal) => {
    const directives = { "cluster-require-full-coverage": "no" };
    await using deployment = await startDeployment("cluster", { clusterReplicas: 0, directives });
    const deps = {
      servers: { ...optionsOf(deployment), commandTimeoutMs: 2_000 },
      options: { ...uncached, retentionMs: 99 * dayMs },
    };
    const first = await openStore(deps);
    const gone = deployment.servers[0]!;
    for (let i = 0; ((await admin(gone, "KEYS", "monitor:blob:*")) as unknown[]).length === 0; i++) {
      await store(first, report("h", nowMs - (2 + i) * dayMs, { old: i }));
      await first.pack(allTime.endMs);
    }
    await store(first, report("h", nowMs, { a: 0 }));
    gone.signal(signal);
    await until("the store to notice", async () => (await first.stats()).unavailableShards?.length === 1);
    const second = await openStore(deps);
    for (let a = 1; a <= 6; a++) {
      const writer = a % 2 === 0 ? first : second;
      await store(writer, report("h", nowMs + a, { a }));
      await writer.deleteSamples({
        selectors: [[{ label: "__name__", type: "=", value: "b" }]],
        range: { startMs: nowMs, endMs: nowMs },
      });
    }
    const recent = { "h a": [0, 1, 2, 3, 4, 5, 6] };
    for (const reader of [first, second]) {
      expect(await valuesOf(reader, { range: { startMs: nowMs, endMs: allTime.endMs } })).toEqual(recent);
      await expect(valuesOf(reader)).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
      expect(await valuesOf(reader, { skipsUnreachable: true })).toMatchObject(recent);
    }
    if (signal === "SIGKILL") return;
    gone.signal("SIGCONT");
    await until("the old samples", async () => "h old" in (await valuesOf(first).catch(() => ({}))));
    expect(await first.lossRecords()).toEqual([]);
  },
  120_000,
);

it("avoids a full primary, and refuses reports only when that of the journals is full", async () => {
  await using deployment = await startDeployment("cluster", { clusterReplicas: 0 });
  const [full, , ofJournals] = deployment.servers;
  const opened = await openStore({ servers: optionsOf(deployment), options: { retentionMs: 99 * dayMs } });
  await admin(full!, "CONFIG", "SET", "maxmemory", "1");
  await opened.checkForLosses();
  for (let days = 0; days < 12; days++) {
    await store(opened, report("h", nowMs - days * dayMs, { a: days }));
    await opened.pack(allTime.endMs);
  }
  expect(await admin(full!, "KEYS", "monitor:blob:*")).toEqual([]);
  await admin(ofJournals!, "CONFIG", "SET", "maxmemory", "1");
  await opened.checkForLosses();
  expect(await opened.write([report("h", nowMs + 1, { a: 1 })])).toMatchObject([
    { status: "retry", reason: expect.stringContaining(`:${ofJournals!.port} is out of memory`) },
  ]);
}, 120_000);
