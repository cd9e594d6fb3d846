import { readFile } from "node:fs/promises";
import { blockStart, type Deletion, StoreError } from "@mon/store";
import { createBackup, verifyBackup } from "@mon/store/backup";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { collect } from "../../../tools/harness/collect.ts";
import { until } from "../../../tools/harness/until.ts";
import { checkServers } from "../src/check-servers.ts";
import type { RedisStore, RedisStoreDeps } from "../src/index.ts";
import { oldKey, putChunk, putFragment, putHost } from "./support/old-layout.ts";
import { createStore, dayMs, hourMs, hurry, report, store, valuesOf } from "./support/segment-store.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const nowMs = Date.now();
const oldMark = JSON.stringify({ version: 3, cluster: "", store: "old", mark: "1" });
const markKey = "monitor:meta:{3560}";
const stateKey = "monitor:migration:{m}";
const all = { "h a": [1, 2, 3, 4], "h b": [1, 2] };
/** The end of the name of the segment with the oldest samples. With a retention of a week, a window has 12 hours. */
const oldestSegment = `_${Math.floor(blockStart("h", nowMs - 5 * dayMs) / hourMs / 12) * 12}.seg`;
const unmoved = [expect.stringContaining("still being moved")];

/** The series `b` has ended, and only older keys have it. */
beforeEach(async () => {
  const { redis } = server;
  await redis.flushall();
  await redis.set(markKey, oldMark);
  await putChunk(redis, report("h", nowMs - 5 * dayMs, { a: 1, b: 1 }));
  await putChunk(redis, report("h", nowMs - 3 * dayMs, { a: 2, b: 2 }));
  for (const a of [3, 4]) await putFragment(redis, report("h", nowMs - 10 + a, { a }));
  await putHost(redis, report("h", nowMs - 6, { a: 4 }), { os: "linux" });
});

function create(deps: Partial<RedisStoreDeps> = {}): RedisStore {
  return createStore({ servers: server.options, migrates: true, engine: { wait: hurry }, ...deps });
}

async function migrate(deps?: Partial<RedisStoreDeps>): Promise<RedisStore> {
  const migrated = create(deps);
  await migrated.open();
  await migrated.waitForMigration();
  return migrated;
}

async function oldKeys(): Promise<string[]> {
  return (await server.redis.keys("*")).filter((key) => oldKey.test(key));
}

async function dump(): Promise<unknown> {
  const keys = (await server.redis.keys("*")).sort();
  return Promise.all(keys.map(async (key) => [key, await server.redis.dumpBuffer(key)]));
}

/** Opens a store, and holds the requests that contain some texts. It resolves when the first is held. */
async function openHeld(...texts: string[]) {
  const warnings: string[] = [];
  const held = create({ logger: { warn: (facts) => warnings.push(String(Reflect.get(facts, "err"))) } });
  const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  onTestFinished(() => released.resolve());
  // The lock of another process keeps the migration from starting.
  await server.redis.hset(stateKey, "step", "other");
  await held.open();
  const servers = held.servers!;
  for (const method of ["read", "send"] as const) {
    const run = servers[method].bind(servers);
    servers[method] = (async (batches: Parameters<typeof run>[0]) => {
      if (texts.every((text) => Buffer.from(batches[0]!.commands).includes(text))) {
        reached.resolve();
        await released.promise;
      }
      return run(batches);
    }) as never;
  }
  await server.redis.hdel(stateKey, "step");
  await reached.promise;
  return { held, release: released.resolve, warnings };
}

function dayOf(ageMs: number): string {
  const startMs = blockStart("h", nowMs - ageMs);
  return `{h}:${startMs - (startMs % dayMs)}`;
}

const deletionOf = (name: string): Deletion => ({
  selectors: [[{ label: "__name__", type: "=", value: name }]],
  range: { startMs: Number.NEGATIVE_INFINITY, endMs: Number.POSITIVE_INFINITY },
});

it("moves samples, last values and metadata, deletes the old keys, and locks earlier releases out", async () => {
  await putHost(server.redis, report("ended", nowMs - 20 * dayMs, { c: 7 }));
  await server.redis.hset("monitor:retention:{0}", "n1", "7d");
  const migrated = await migrate();
  expect(await valuesOf(migrated, { hostIds: ["h"] })).toEqual(all);
  expect(await migrated.hosts({ limit: 9 })).toMatchObject([
    { hostId: "ended", lastSeenMs: nowMs - 20 * dayMs },
    { hostId: "h", lastSeenMs: nowMs - 6, metadata: { os: "linux" } },
  ]);
  expect(await migrated.latest(["ended"])).toMatchObject([{ samples: [{ name: "c", value: 7 }] }]);
  expect(await migrated.retentionRecords.read()).toEqual(new Map([["n1", "7d"]]));
  expect(migrated.storeId).toBe("old");
  expect(await migrated.lossRecords()).toEqual([]);
  expect(await oldKeys()).toEqual([]);
  // Earlier releases refuse a version above 4.
  expect(JSON.parse((await server.redis.get(markKey))!)).toMatchObject({ version: 5 });
});

it.each([
  ["with its marks", []],
  ["whose marks were deleted", [markKey]],
])("changes nothing in an old store %s unless it is asked to", async (_, deleted) => {
  for (const key of deleted) await server.redis.del(key);
  const before = await dump();
  await expect(create({ migrates: false }).open()).rejects.toMatchObject({
    code: "STORE_UNUSABLE",
    message: expect.stringContaining("{ migrates: true }"),
  });
  expect(await dump()).toEqual(before);
  expect(await valuesOf(await migrate())).toEqual(all);
});

it("changes nothing while a process of an earlier release sets marks, and begins when it has stopped", async () => {
  const setMark = () => server.redis.hset("monitor:written:{3560}", "theirs", Date.now() + Math.random());
  await setMark();
  const running = create({ engine: { wait: async () => void (await setMark()) } });
  await expect(running.open()).rejects.toMatchObject({
    code: "STORE_UNAVAILABLE",
    message: expect.stringContaining("stop all brokers and programs of that release"),
  });
  expect(await server.redis.get(markKey)).toBe(oldMark);
  expect(await server.redis.keys("*{m}*")).toEqual([]);
  expect(await valuesOf(await migrate())).toEqual(all);
});

it("names the commands that its user lacks before it changes anything", async () => {
  const before = await dump();
  await server.redis.acl("SETUSER", "earlier", "on", ">x", "~*", "+@all", "-getrange", "-rpushx");
  await expect(
    create({ servers: { ...server.options, username: "earlier", password: "x" } }).open(),
  ).rejects.toMatchObject({
    code: "STORE_UNUSABLE",
    message: expect.stringContaining("+getrange +rpushx"),
  });
  const policy = { prefix: "monitor", copies: undefined, acceptsLoss: true, requiresPersistence: false };
  await expect(
    checkServers({ ...server.options, username: "earlier", password: "x" }, policy),
  ).rejects.toThrow("+getrange +rpushx");
  expect(await dump()).toEqual(before);
});

it("accepts writes at once, moves the newest data first, and is partial only for the rest (P5)", async () => {
  const { held, release } = await openHeld("HMGET", `chunks:${dayOf(5 * dayMs)}`);
  await store(held, report("h", nowMs, { a: 5 }));
  const recent = { startMs: nowMs - 3 * dayMs + 2 * hourMs, endMs: nowMs };
  expect(await valuesOf(held, { range: recent })).toEqual({ "h a": [3, 4, 5] });
  expect(await valuesOf(held)).toEqual({ "h a": [2, 3, 4, 5], "h b": [2], missing: unmoved });
  const earlier = { startMs: 0, endMs: nowMs - 4 * dayMs };
  expect(await valuesOf(held, { range: earlier })).toEqual({ missing: unmoved });
  expect(await collect(held.read({ hostId: "h", ...earlier }))).toMatchObject([{ missing: unmoved }]);
  expect(await collect(held.series({ range: earlier }))).toMatchObject([{ hostId: "h" }]);
  expect(await held.snapshot({ selectors: [[]], range: earlier })).toBeUndefined();
  expect((await held.stats()).migration).toEqual(unmoved[0]);
  const backUp = () => verifyBackup(createBackup(held, { createdAtMs: 0, monVersion: "" }));
  await expect(backUp()).rejects.toThrow("still being moved");

  release();
  await held.waitForMigration();
  expect(await valuesOf(held)).toEqual({ ...all, "h a": [1, 2, 3, 4, 5] });
  expect((await held.stats()).migration).toBeUndefined();
  expect(await backUp()).toMatchObject({ partitionsDamaged: 0 });
});

it("applies a delete to the samples that have not moved, and keeps what is written after it (P9)", async () => {
  const { held, release } = await openHeld("HMGET", `chunks:${dayOf(3 * dayMs)}`);
  await held.deleteSamples(deletionOf("b"));
  await held.deleteSamples({ ...deletionOf("a"), range: { startMs: nowMs - 4 * dayMs, endMs: nowMs } });
  await store(held, report("h", nowMs - 5 * dayMs, { b: 0 }));
  release();
  await held.waitForMigration();
  expect(await valuesOf(held)).toEqual({ "h a": [1], "h b": [0] });
  expect(await held.latest(["h"])).toMatchObject([{ samples: [{ value: 1 }, { value: 0 }] }]);
});

it("makes a delete wait for a step that does not know it (P9)", async () => {
  const { held, release } = await openHeld("SET", oldestSegment);
  const deleting = held.deleteSamples(deletionOf("b"));
  await until("the delete to be recorded", async () =>
    (await server.redis.hkeys(stateKey)).some((name) => name.startsWith("delete:")),
  );
  release();
  await deleting;
  expect(await valuesOf(held)).not.toHaveProperty("h b");
  await held.waitForMigration();
  expect(await valuesOf(held)).toEqual({ "h a": all["h a"] });
});

it("repeats a delete that has not waited for a stalled step (P9)", async () => {
  const { held, release } = await openHeld("SET", oldestSegment);
  await server.redis.hdel(stateKey, "step", "lockedUntil");
  await held.deleteSamples(deletionOf("b"));
  release();
  await held.waitForMigration();
  expect(await valuesOf(held)).toEqual({ "h a": all["h a"] });
});

it.each(process.env.MON_TEST === "full" ? [1, 20, 39, 58, 77, 96, 115, 134, 153, 172] : [1, 58, 115, 172])(
  "continues after a process was killed at its write %i",
  async (count) => {
    const killed = create();
    await server.redis.hset(stateKey, "step", "other");
    await killed.open();
    const died = Promise.withResolvers<void>();
    let writes = 0;
    for (const method of ["read", "send"] as const) {
      const run = killed.servers![method].bind(killed.servers);
      killed.servers![method] = (async (batches: Parameters<typeof run>[0]) => {
        if (method === "send") writes++;
        if (writes < count) return run(batches);
        died.resolve();
        throw new StoreError("STORE_UNAVAILABLE", "the process is dead");
      }) as never;
    }
    await server.redis.hdel(stateKey, "step");
    await Promise.race([died.promise, killed.waitForMigration()]);
    writes = count;
    await killed.close();
    await server.redis.hset(stateKey, "lockedUntil", 0);
    const next = await migrate({ engine: { wait: hurry, times: { followMs: 1_000, silentMs: 100 } } });
    expect(await valuesOf(next)).toEqual(all);
    expect(await next.hosts({ limit: 9 })).toMatchObject([{ metadata: { os: "linux" } }]);
    expect(await next.lossRecords()).toEqual([]);
    await next.clean();
    expect(await oldKeys()).toEqual([]);
  },
);

it("keeps the old keys while their copy cannot be read", async () => {
  const { held, release, warnings } = await openHeld("GETRANGE", oldestSegment);
  const newest = (await server.redis.keys("monitor:blob:*")).sort().at(-1)!;
  await server.redis.del(newest);
  release();
  await held.waitForMigration();
  expect(warnings).toContainEqual(expect.stringContaining("missing from their copy"));
  expect(await valuesOf(held)).toMatchObject(all);
});

it("moves the readable part of a damaged chunk, and reports the rest as a loss (P5)", async () => {
  const startMs = blockStart("h", nowMs - 6 * dayMs);
  await putChunk(
    server.redis,
    ...Array.from({ length: 99 }, (_, i) => report("h", startMs + i, { c: Math.sin(i), d: 1 })),
  );
  await server.redis.del(`monitor:columns:${dayOf(6 * dayMs)}`);
  const migrated = await migrate();
  const damage = expect.stringContaining("data of h of an earlier release was damaged");
  expect(await valuesOf(migrated)).toEqual({ ...all, "h d": new Array(99).fill(1), missing: [damage] });
  const [loss] = await migrated.lossRecords();
  expect(loss).toMatchObject({ hostIds: ["h"], range: { startMs }, copies: [{ storeId: "old" }] });
  await migrated.endLoss(loss!.id);
  expect(await valuesOf(migrated)).not.toHaveProperty("missing");
});

it("keeps a fragment that a paused writer adds while its bucket moves", async () => {
  const { held, release } = await openHeld("HDEL", "monitor:metrics:");
  await putFragment(server.redis, report("h", nowMs - 5, { a: 5 }));
  release();
  await held.waitForMigration();
  expect(await valuesOf(held)).toEqual({ ...all, "h a": [1, 2, 3, 4, 5] });
});

it("moves what a paused writer adds after the migration, except for deleted samples", async () => {
  const migrated = await migrate();
  await putFragment(server.redis, report("h", nowMs, { a: 5, b: 5 }));
  await migrated.deleteSamples(deletionOf("b"));
  await migrated.clean();
  expect(await valuesOf(migrated)).toEqual({ "h a": [1, 2, 3, 4, 5] });
  expect(await migrated.latest(["h"])).toMatchObject([{ samples: [{ name: "a", value: 5 }] }]);
  expect(await oldKeys()).toEqual([]);
  expect((await server.redis.hkeys(stateKey)).sort()).toEqual(["hosts", "unmovedBefore"]);
});

it("moves the data of a full server", async () => {
  await server.redis.config("SET", "maxmemory", "1");
  try {
    expect(await valuesOf(await migrate())).toEqual(all);
  } finally {
    await server.redis.config("SET", "maxmemory", "0");
  }
});

it("moves the segments that version 3 wrote", async () => {
  const fixture = await readFile(new URL("fixtures/packed-3.json", import.meta.url), "utf8");
  for (const [name, ...args] of JSON.parse(fixture) as string[][])
    await server.redis.call(name!, ...args.map((argument) => Buffer.from(argument, "base64")));
  const migrated = await migrate({ options: { prefix: "fixture", retentionMs: Number.POSITIVE_INFINITY } });
  const valuesOfSeries = (n: number): number[] =>
    Array.from({ length: 66 }, (_, scrape) =>
      (scrape + n) % 3 === 0 ? 0 : ((scrape * 7_919 + n) % 1_009) + 1,
    );
  expect(await valuesOf(migrated)).toEqual(
    Object.fromEntries(Array.from({ length: 10 }, (_, n) => [`web-1 m_${n}`, valuesOfSeries(n)])),
  );
});
