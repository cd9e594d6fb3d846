import { blockStart } from "@mon/store";
import { createBackup, restoreBackup } from "@mon/store/backup";
import { allTime, Expiry, SeriesRetention } from "@mon/store/internal";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { until } from "../../../tools/harness/until.ts";
import type { RedisStore, RedisStoreDeps } from "../src/index.ts";
import { queuePartitions } from "../src/keys/key-space.ts";
import { dayMs, hourMs, openStore, report, store, valuesOf } from "./support/segment-store.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
beforeEach(() => server.redis.flushall());

const nowMs = Date.now();

function open(
  options: RedisStoreDeps["options"] = {},
  deps: Partial<RedisStoreDeps> = {},
): Promise<RedisStore> {
  return openStore({ servers: server.options, options, ...deps });
}

/** Changes a setting of the server until the test ends. */
async function configure(name: string, value: string): Promise<void> {
  const [, before] = (await server.redis.config("GET", name)) as string[];
  onTestFinished(async () => void (await server.redis.config("SET", name, before!)));
  await server.redis.config("SET", name, value);
}

async function storeSegments(target: RedisStore, hostId: string, ...agesInDays: number[]): Promise<void> {
  await store(target, ...agesInDays.map((days) => report(hostId, nowMs - days * dayMs, { a: days })));
  await target.pack(allTime.endMs);
}

/** Returns how many days each key of a kind has left, in ascending order. */
async function daysLeft(kind: string): Promise<number[]> {
  const keys = await server.redis.keys(`monitor:${kind}:*`);
  const times = await Promise.all(keys.map((key) => server.redis.pttl(key)));
  return times.map((ms) => (ms < 0 ? Number.POSITIVE_INFINITY : ms / dayMs)).sort((a, b) => a - b);
}

/** Matches the days that a key has left, if they are at least those of its newest sample, and at most 26 hours more. */
function about(days: number): unknown {
  return expect.toSatisfy((left: number) => left > days - 0.01 && left < days + 1.09);
}

describe("writes", () => {
  it("have the durability of the server, and are refused while it could lose them", async () => {
    const opened = await open({ requiresPersistence: true });
    const write = async () => (await opened.write([report("h", nowMs, { a: 1 })]))[0];
    expect(await write()).toEqual({ status: "stored", durability: "process", copies: 1 });
    await configure("appendonly", "no");
    await opened.checkForLosses();
    expect(await write()).toMatchObject({
      status: "retry",
      reason: expect.stringContaining("appendonly no"),
    });
    expect((await opened.stats()).unavailable).toContain("appendonly no");
    const partition = { hostId: "h", blockStartMs: blockStart("h", nowMs) };
    await expect(opened.importPartition(partition, [report("h", nowMs, { a: 1 })])).rejects.toThrow(
      "appendonly no",
    );
    const tolerant = await open({ prefix: "other" });
    expect(await tolerant.write([report("h", nowMs, { a: 1 })])).toMatchObject([{ durability: "memory" }]);
    expect((await tolerant.stats()).warnings).toEqual([expect.stringContaining("persists nothing")]);
  });

  it("are rejected past retention, and retried when only the server's clock says so", async () => {
    const opened = await open();
    const results = await opened.write(
      [0, 8, 6].map((days) => report("h", nowMs - days * dayMs, { a: days })),
    );
    const tooOld = { status: "rejected", reason: expect.stringMatching(/^older than retention: /) };
    expect(results).toMatchObject([{ status: "stored" }, tooOld, { status: "stored" }]);
    const behind = await open({ prefix: "other" }, { now: () => nowMs - 30 * dayMs });
    expect(await behind.write([report("h", nowMs - 30 * dayMs, { a: 1 })])).toMatchObject([
      { status: "retry", reason: expect.stringContaining("clock") },
    ]);
  });

  it("pass through the queue", async () => {
    const opened = await open();
    await opened.queue!.offer([report("h", nowMs, { a: 1 })]);
    for (let partition = 0; partition < queuePartitions; partition++)
      await store(opened, ...((await opened.queue!.take(partition))?.fragments ?? []));
    expect(await valuesOf(opened)).toEqual({ "h a": [1] });
  });
});

describe("expiry", () => {
  it("gives segments the retention of their samples, and all other data that of hosts (R18)", async () => {
    const opened = await open({ retentionMs: 10 * dayMs, hostRetentionMs: 20 * dayMs });
    await storeSegments(opened, "h", 0, 4);
    await store(opened, report("h", nowMs + 1, { a: 1 }));
    await opened.close();
    expect(new Set((await daysLeft("blob")).map((days) => days > 8))).toEqual(new Set([false, true]));
    for (const days of await daysLeft("blob")) expect(days).toEqual(about(days > 8 ? 10 : 6));
    const lasting = /^monitor:(meta|written|expiry):/;
    for (const key of await server.redis.keys("monitor:*"))
      if (!lasting.test(key) && !/:(blob|probe):/.test(key))
        expect([key, (await server.redis.pttl(key)) / dayMs]).toEqual([key, about(20)]);
  });

  it("gives the keys of a running process the retention of a new host at once (R18)", async () => {
    const retentionMs = (hostId: string): number => (hostId === "long" ? 40 : 2) * dayMs;
    const opened = await open({ retentionMs, hostRetentionMs: retentionMs });
    const large = Object.fromEntries(Array.from({ length: 900 }, (_, i) => [`${"a".repeat(200)}${i}`, i]));
    for (const [hostId, days] of [
      ["short", 2],
      ["long", 40],
    ] as const) {
      await store(opened, report(hostId, nowMs, { a: 1 }));
      for (const kind of ["journal", "manifest"]) expect(await daysLeft(kind)).toEqual([about(days)]);
    }
    for (let i = 0; (await daysLeft("journal")).length < 2; i++)
      await store(opened, report(`h${i}`, nowMs, large));
    expect(await daysLeft("journal")).toEqual([about(40), about(40)]);
  });

  it("does not shorten the life of a segment that a process with a shorter retention writes", async () => {
    await (await open({ retentionMs: Number.POSITIVE_INFINITY })).close();
    await storeSegments(await open({ retentionMs: dayMs }), "h", 0);
    expect(await daysLeft("blob")).toEqual([Number.POSITIVE_INFINITY]);
  });

  it("takes a missing segment for expired only when its time has come (P5)", async () => {
    const first = await open({ retentionMs: 30 * dayMs });
    await storeSegments(first, "h", 20, 10, 0);
    await first.close();
    // The same happens when the store is closed for some weeks.
    await server.redis.hset("monitor:expiry:{m}", "shortest", 15 * dayMs);
    const hourOf = (key: string): number => Number(/_(\d+)\.seg/.exec(key)![1]);
    const [oldest, , newest] = (await server.redis.keys("monitor:blob:*")).sort(
      (a, b) => hourOf(a) - hourOf(b),
    );
    await server.redis.del(oldest!);
    const second = await open({ retentionMs: 30 * dayMs });
    expect(await valuesOf(second)).toEqual({ "h a": [10, 0] });
    expect(await second.lossRecords()).toEqual([]);
    await second.close();
    await server.redis.del(newest!);
    expect(await valuesOf(await open({ retentionMs: 30 * dayMs }))).toEqual({
      "h a": [10],
      missing: [expect.any(String)],
    });
  });
});

describe("a cleaning", () => {
  it("applies a changed retention to samples and expiries, and keeps hosts for longer", async () => {
    let retentionMs = 20 * dayMs;
    const opened = await open({ retentionMs: () => retentionMs, hostRetentionMs: 12 * dayMs });
    await storeSegments(opened, "h", 9, 0);
    await storeSegments(opened, "ended", 7);
    await storeSegments(opened, "forgotten", 15);
    retentionMs = 5 * dayMs;
    const counts = { keysRemoved: 3, blocksRemoved: 3, hostsRemoved: 1, seriesRemoved: 1 };
    expect(await opened.clean({ isDry: true })).toMatchObject(counts);
    expect(await valuesOf(opened)).toEqual({ "h a": [9, 0], "ended a": [7], "forgotten a": [15] });
    expect(await opened.clean()).toMatchObject(counts);
    expect(await valuesOf(opened)).toEqual({ "h a": [0] });
    expect((await opened.hosts({ limit: 9 })).map(({ hostId }) => hostId)).toEqual(["ended", "h"]);
    expect((await daysLeft("blob")).at(-1)).toEqual(about(5));
    retentionMs = Number.POSITIVE_INFINITY;
    await opened.clean();
    expect((await daysLeft("blob")).at(-1)).toBe(Number.POSITIVE_INFINITY);
    expect(await daysLeft("manifest")).toEqual([Number.POSITIVE_INFINITY]);
    expect(await opened.clean()).toMatchObject({ expiriesSet: 0, keysRemoved: 0 });
  });

  it("applies the retentions of each host", async () => {
    let shortMs = 20 * dayMs;
    const retentionMs = (hostId: string): number => (hostId === "long" ? 20 * dayMs : shortMs);
    const opened = await open({ retentionMs, hostRetentionMs: retentionMs });
    for (const hostId of ["long", "short"]) await storeSegments(opened, hostId, 9, 0);
    await storeSegments(opened, "ended", 9);
    await opened.setMetadata("ended", { a: "b" });
    shortMs = 5 * dayMs;
    await opened.clean();
    expect(await valuesOf(opened)).toEqual({ "long a": [9, 0], "short a": [0] });
    expect((await opened.hosts({ limit: 9 })).map(({ hostId }) => hostId)).toEqual(["long", "short"]);
  });

  it("removes expired series from the journal and the lists, even if the retention is infinite", async () => {
    const rules = [
      { selectors: [[{ label: "__name__", type: "=", value: "b" } as const]], retentionMs: dayMs },
    ];
    const expiry = new Expiry(new SeriesRetention([{ retentionMs: 400 * dayMs, rules }]), nowMs);
    const opened = await open({ retentionMs: Number.POSITIVE_INFINITY }, { expiry: () => expiry });
    await store(opened, report("h", nowMs - 3 * dayMs, { a: 1, b: 1 }));
    expect(await opened.clean()).toMatchObject({ seriesRemoved: 1 });
    expect(await valuesOf(opened)).toEqual({ "h a": [1] });
    expect(await opened.latest(["h"])).toMatchObject([{ samples: [{ name: "a" }] }]);
  });

  it("does nothing while the clocks disagree", async () => {
    let aheadMs = 0;
    const opened = await open({}, { now: () => Date.now() + aheadMs });
    await storeSegments(opened, "h", 0);
    aheadMs = 30 * dayMs;
    await expect(opened.clean()).rejects.toThrow("nothing is cleaned");
    expect(await valuesOf(opened)).toEqual({ "h a": [0] });
  });
});

it("refuses reports on a full server, which still opens, reads, deletes and cleans", async () => {
  const first = await open();
  await storeSegments(first, "h", 3);
  await store(first, report("h", nowMs, { a: 0, b: 0 }));
  await configure("maxmemory", "1");
  await first.checkForLosses();
  const refused = [{ status: "retry", reason: expect.stringContaining("out of memory") }];
  expect(await first.write([report("h", nowMs + 1, { a: 1 })])).toMatchObject(refused);
  await first.close();

  const opened = await open({ retentionMs: dayMs });
  expect(await valuesOf(opened)).toEqual({ "h a": [3, 0], "h b": [0] });
  expect((await opened.stats()).unavailable).toContain("maxmemory");
  await opened.deleteSamples({ selectors: [[{ label: "__name__", type: "=", value: "b" }]], range: allTime });
  await opened.clean();
  expect(await valuesOf(opened)).toEqual({ "h a": [0] });
  await server.redis.config("SET", "maxmemory", "0");
  await opened.checkForLosses();
  await store(opened, report("h", nowMs + 1, { a: 1 }));
});

it("refuses reports before the server is full", async () => {
  const opened = await open();
  await server.redis.setrange("filler", 50_000_000, "x");
  const info = await server.redis.info("memory");
  await configure("maxmemory", String(Math.round(1.02 * Number(/used_memory:(\d+)/.exec(info)![1]))));
  await opened.checkForLosses();
  expect(await opened.write([report("h", nowMs, { a: 1 })])).toMatchObject([{ status: "retry" }]);
  expect(await server.redis.set("room", "")).toBe("OK");
});

it("makes the queries of all hosts partial in a period that a server has lost (P5)", async () => {
  await (await open()).close();
  const gap = { startMs: nowMs - hourMs, endMs: nowMs, slots: [[0, 0]], server: "redis-1:6379" };
  await server.redis.sadd("monitor:gaps:{3560}", JSON.stringify(gap));
  const opened = await open();
  await store(opened, report("h", nowMs, { a: 1 }));
  expect(await valuesOf(opened)).toEqual({ "h a": [1], missing: [expect.stringContaining("an older copy")] });
  expect(await opened.snapshot({ selectors: [[]], range: allTime })).toBeUndefined();
  await opened.endLoss((await opened.lossRecords())[0]!.id);
  expect(await valuesOf(opened)).toEqual({ "h a": [1] });
});

it("reports a server that came back empty, and goes on (R27)", async () => {
  let emptied = 0;
  const opened = await open({}, { onEmptied: () => emptied++ });
  const { storeId } = opened;
  await store(opened, report("h", nowMs, { a: 1 }));
  await server.redis.flushall();
  await opened.checkForLosses();
  expect(emptied).toBe(1);
  await until(
    "a write",
    async () => (await opened.write([report("h", nowMs + 1, { a: 2 })]))[0]!.status === "stored",
  );
  // The process still had its journal in memory.
  expect((await valuesOf(opened))["h a"]).toEqual([1, 2]);
  expect(await opened.lossRecords()).toContainEqual(
    expect.objectContaining({
      reason: expect.stringContaining("came back without"),
      copies: [expect.objectContaining({ storeId })],
    }),
  );
});

it("refuses the store of another cluster", async () => {
  await open();
  await expect(open({}, { cluster: () => "theirs" })).rejects.toMatchObject({ code: "STORE_UNUSABLE" });
});

it("restores a backup, without the samples that are past its retention", async () => {
  const source = await open({ retentionMs: 20 * dayMs });
  await storeSegments(source, "h", 9, 3);
  await store(source, report("h", nowMs, { a: 0 }));
  await source.setMetadata("h", { os: "linux" });
  const target = await open({ prefix: "other" });
  await restoreBackup(target, createBackup(source, { createdAtMs: nowMs, monVersion: "" }), {
    keepFromMs: 0,
  });
  expect(await valuesOf(target)).toEqual({ "h a": [3, 0] });
  expect(await target.hosts({ limit: 1 })).toMatchObject([{ metadata: { os: "linux" } }]);
});
