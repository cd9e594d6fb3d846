import {
  type Fragment,
  fragmentFromSamples,
  fragmentId,
  type MetricStore,
  type SampleInput,
} from "@mon/store";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { PlainRedisStore, type PlainRedisStoreDeps, RedisStore } from "../src/index.ts";
import { admin, optionsOf, textOf } from "./support/servers.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const minuteMs = 60_000;
const hourMs = 3_600_000;
const dayMs = 86_400_000;
const t = Date.now() - hourMs;

beforeEach(() => server.redis.flushall());

async function open(deps: Partial<PlainRedisStoreDeps> = {}): Promise<PlainRedisStore> {
  const store = new PlainRedisStore({ servers: server.options, now: Date.now, ...deps });
  onTestFinished(() => store.close());
  await store.open();
  return store;
}

function report(timestampMs: number, value = 1, hostId = "web-1"): Fragment {
  return fragmentFromSamples(hostId, timestampMs, [{ name: "v", value }]);
}

function dataKey(timestampMs: number): string {
  return `monitor:metrics:{web-1}:${timestampMs}`;
}

const indexKey = "monitor:index:metrics:{web-1}";

async function read(store: MetricStore): Promise<{ values: number[]; missing: string[] }> {
  const found = { values: [] as number[], missing: [] as string[] };
  for await (const { columns, missing } of store.read({ hostId: "web-1", startMs: 0, endMs: Date.now() })) {
    found.values.push(...columns.flatMap(({ values }) => [...values]));
    found.missing.push(...missing);
  }
  return found;
}

function expiryOf(key: string): Promise<unknown> {
  return server.redis.call("PEXPIRETIME", key);
}

describe("the keys", () => {
  it("are those of the specification, with their expiry", async () => {
    const store = await open();
    const samples: SampleInput[] = [
      { name: "cpu", labels: { mode: "user" }, value: 0.5, kind: "counter", flags: 1 },
    ];
    await store.write([fragmentFromSamples("web-1", t, samples)]);
    // A late report does not shorten expiries or replace newer values (R18, R19).
    await store.write([report(t - dayMs)]);
    const { redis } = server;
    expect(await redis.hgetall(dataKey(t))).toEqual({
      data: '[{"name":"cpu","labels":{"mode":"user"},"value":0.5,"kind":"counter","flags":1}]',
    });
    expect(await redis.zrangebyscore(indexKey, t, t)).toEqual([dataKey(t)]);
    expect(await expiryOf(dataKey(t))).toBe(t + 7 * dayMs);
    expect(await expiryOf(dataKey(t - dayMs))).toBe(t + 6 * dayMs);
    expect(await expiryOf(indexKey)).toBe(t + 7 * dayMs);
    expect(await expiryOf("monitor:hosts:{web-1}")).toBe(t + 30 * dayMs);
    const metadata = { os: "linux", last_seen: "never", _last_seen: "twice" };
    await store.setMetadata("web-1", metadata);
    expect(await redis.hgetall("monitor:hosts:{web-1}")).toMatchObject({ last_seen: String(t), os: "linux" });
    expect(await store.hosts({ limit: 1 })).toEqual([
      { hostId: "web-1", lastSeenMs: t, series: 2, metadata },
    ]);
  });

  it("keep a second report of the same timestamp in a field of its own (P2)", async () => {
    const store = await open();
    await store.write([report(t, 1), report(t, 2), report(t, 1), report(t, 2)]);
    expect(await server.redis.hgetall(dataKey(t))).toEqual({
      data: '[{"name":"v","labels":{},"value":1}]',
      [`data:${fragmentId(report(t, 2))}`]: '[{"name":"v","labels":{},"value":2}]',
    });
  });

  it("spell the values that JSON has no number for", async () => {
    const store = await open();
    const nans = [
      [0x7ff80000, 0],
      [0x7ff00000, 2],
      [0x7ff80000, 1],
    ].map(([high, low]) => ({ value: Number.NaN, nan: { high: high!, low: low! } }));
    const values = [{ value: Infinity }, { value: -Infinity }, { value: -0 }, ...nans];
    await store.write([
      fragmentFromSamples(
        "web-1",
        t,
        values.map((value, i) => ({ name: `v${i}`, ...value })),
      ),
    ]);
    const stored: { value: unknown }[] = JSON.parse((await server.redis.hget(dataKey(t), "data"))!);
    expect(stored.map(({ value }) => value)).toEqual([
      "+Inf",
      "-Inf",
      "-0",
      "NaN",
      "stale",
      "NaN:7ff8000000000001",
    ]);
  });

  it("are named by a read when they are malformed or gone, and the others are returned", async () => {
    const store = await open();
    await store.write([0, 1, 2, 3].map((i) => report(t + i, i)));
    await server.redis.hset(dataKey(t + 1), "data", '[{"name":"v","value":"high"}]');
    await server.redis.del(dataKey(t + 2));
    expect(await read(store)).toEqual({
      values: [0, 3],
      missing: [
        `the field data of ${dataKey(t + 1)} is malformed: expected value to be a number, got "high"`,
        `${dataKey(t + 2)} is in the index, but does not exist`,
      ],
    });
  });

  it("are refused by a store of the other layout, which names the right one", async () => {
    await open();
    await expect(new RedisStore({ servers: server.options, now: Date.now }).open()).rejects.toMatchObject({
      code: "STORE_UNUSABLE",
      message: expect.stringContaining("set store.redis.layout to plain"),
    });
    await using packed = new RedisStore({ servers: server.options, now: Date.now, options: { prefix: "p" } });
    await packed.open();
    await expect(open({ options: { prefix: "p" } })).rejects.toThrow("set store.redis.layout to packed");
  });
});

describe("an acknowledgement", () => {
  it("is not given for a report that Redis has expired at once", async () => {
    const store = await open({ now: () => Date.now() - dayMs, options: { retentionMs: minuteMs } });
    expect(await store.write([report(t), report(t - 2 * dayMs)])).toMatchObject([
      { status: "retry", reason: expect.stringContaining("the clock of redis is ahead") },
      { status: "rejected", reason: expect.stringContaining("older than retention") },
    ]);
  });

  it("is refused while the server hangs, and given again when it continues", async () => {
    await using deployment = await startDeployment("standalone");
    const store = await open({
      servers: { ...optionsOf(deployment), commandTimeoutMs: 2_000, waitTimeoutMs: 100 },
    });
    const isStored = async (): Promise<boolean> => (await store.write([report(t)]))[0]!.status === "stored";
    await until("a stored report", isStored);
    deployment.servers[0]!.signal("SIGSTOP");
    expect(await store.write([report(t)])).toMatchObject([
      { status: "retry", reason: expect.stringContaining("no reply within 2000 ms") },
    ]);
    deployment.servers[0]!.signal("SIGCONT");
    await until("a stored report", isStored);
  });

  it("counts only replicas that have the report, also when it is sent again (R8, R10)", async () => {
    await using replica = await startDeployment("standalone");
    await using primary = await startDeployment("standalone");
    const [follower, leader] = [replica.servers[0]!, primary.servers[0]!];
    await admin(follower, "REPLICAOF", "127.0.0.1", String(leader.port));
    const store = await open({
      servers: { ...optionsOf(primary), waitTimeoutMs: 100 },
      options: { copies: 2 },
    });
    const isStored = async (fragment: Fragment): Promise<boolean> =>
      (await store.write([fragment]))[0]!.status === "stored";
    await until("two copies", () => isStored(report(t)));
    follower.signal("SIGSTOP");
    const refused = [{ status: "retry", reason: expect.stringContaining("1 of 2 copies") }];
    expect(await store.write([report(t + 1)])).toMatchObject(refused);
    await admin(leader, "CONFIG", "RESETSTAT");
    const ofManyHosts = Array.from({ length: 100 }, (_, i) => report(t, 1, `host-${i}`));
    expect(await store.write(ofManyHosts)).toMatchObject(ofManyHosts.flatMap(() => refused));
    // The hosts share the timeouts.
    expect(textOf(await admin(leader, "INFO", "commandstats"))).toMatch(/cmdstat_wait:calls=\d,/);
    const opened = (): number => store.servers.use()[0]!.opened;
    const before = opened();
    await admin(leader, "CLIENT", "KILL", "TYPE", "normal");
    await until("a new connection", () => opened() > before);
    expect(await store.write([report(t + 1)])).toMatchObject(refused);
    expect(await store.queue.offer([report(t + 2)])).toMatchObject([{ status: "retry" }]);
    follower.signal("SIGCONT");
    await until("two copies", () => isStored(report(t + 1)));
    expect(await admin(follower, "EXISTS", dataKey(t + 1))).toBe(1);
  });
});

describe("the cleaner", () => {
  it("removes the index entries of expired keys, in several batches, and a dry run only counts them", async () => {
    const store = await open();
    const timestamps = Array.from({ length: 600 }, (_, i) => t + i);
    await store.write(timestamps.map((timestampMs) => report(timestampMs)));
    await server.redis.del(timestamps.slice(0, 599).map(dataKey));
    expect(await store.clean({ isDry: true })).toMatchObject({ blocksRemoved: 599, keysRemoved: 0 });
    expect(await server.redis.zcard(indexKey)).toBe(600);
    expect(await store.clean()).toMatchObject({ blocksRemoved: 599, keysRemoved: 0, expiriesSet: 0 });
    expect(await read(store)).toEqual({ values: [1], missing: [] });
  });

  it("applies a changed retention to stored data, and removes a host after its own", async () => {
    let retentionMs = 7 * dayMs;
    const store = await open({ options: { retentionMs: () => retentionMs, hostRetentionMs: 1 } });
    await store.write([report(t - 3 * dayMs, 1), report(t, 2), report(t - 3 * dayMs, 3, "gone")]);
    retentionMs = 20 * dayMs;
    await store.clean();
    expect(await expiryOf(dataKey(t))).toBe(t + 20 * dayMs);
    expect(await expiryOf(indexKey)).toBeGreaterThanOrEqual(t + 20 * dayMs);
    retentionMs = dayMs;
    expect(await store.clean()).toMatchObject({ keysRemoved: 2, seriesRemoved: 1, hostsRemoved: 1 });
    expect(await expiryOf(dataKey(t))).toBe(t + dayMs);
    expect(await read(store)).toEqual({ values: [2], missing: [] });
    expect(await server.redis.keys("*gone*")).toEqual([]);
    expect(await server.redis.zrange("monitor:index:hosts", 0, "-1")).toEqual(["web-1"]);
    expect(await store.clean()).toMatchObject({ keysRemoved: 0, expiriesSet: 0, blocksRemoved: 0 });
  });

  it("restores a lost index and list of hosts, and leaves other keys alone", async () => {
    const store = await open();
    await store.write([report(t)]);
    await server.redis.del(indexKey, "monitor:index:hosts");
    await server.redis.set("other:metrics:{web-1}:1", "theirs");
    expect(await store.clean()).toMatchObject({ blocksFound: 1, hostsFound: 1, keysRemoved: 0 });
    expect(await read(store)).toEqual({ values: [1], missing: [] });
    expect(await store.hosts({ limit: 2 })).toMatchObject([{ hostId: "web-1" }]);
    expect(await server.redis.pttl(indexKey)).toBeGreaterThan(0);
    expect(await server.redis.pttl("other:metrics:{web-1}:1")).toBe(-1);
  });

  it("gives each restored index an expiry, in whatever order the scan finds the keys", async () => {
    const store = await open();
    const hostIds = Array.from({ length: 300 }, (_, i) => `web-${i}`);
    const indexKeys = hostIds.map((hostId) => indexKey.replace("web-1", hostId));
    await store.write(hostIds.map((hostId) => report(t, 1, hostId)));
    expect(await server.redis.del(indexKeys)).toBe(300);
    await store.clean();
    const ttlsMs = await Promise.all(indexKeys.map((key) => server.redis.pttl(key)));
    expect(Math.min(...ttlsMs)).toBeGreaterThan(0);
  });

  it("is not stopped by a malformed last value, and removes it", async () => {
    const store = await open();
    await store.write([report(t)]);
    await server.redis.hset("monitor:latest:{web-1}", "no series", "no value");
    expect(await store.clean()).toMatchObject({ seriesRemoved: 1 });
    expect(await store.latest(["web-1"])).toMatchObject([{ samples: [{ name: "v" }] }]);
  });

  it("does nothing while the clocks differ", async () => {
    const store = await open({ now: () => Date.now() + 8 * dayMs });
    await expect(store.clean()).rejects.toThrow("nothing is cleaned until they agree");
  });
});

describe("the queue", () => {
  const queueKey = "monitor:queue:metrics";

  it("is one list of JSON, first in, first out, that expires after an hour", async () => {
    const { queue } = await open({ now: () => t });
    const reports = [report(t, 1), report(t, 2, "db-1")];
    expect(await queue.offer(reports)).toEqual(
      reports.map(() => ({ status: "stored", durability: "queued", copies: 1 })),
    );
    expect(await server.redis.lindex(queueKey, 0)).toBe(
      `{"queued_at":${t},"host":"web-1","timestamp":${t},"samples":[{"name":"v","labels":{},"value":1}]}`,
    );
    expect(await server.redis.pttl(queueKey)).toSatisfy(
      (ttlMs: number) => ttlMs > hourMs / 2 && ttlMs <= hourMs,
    );
    const taken = (await queue.take(0))!;
    expect(taken.fragments).toEqual(reports);
    await queue.offer([report(t, 3)]);
    await queue.postpone(taken, [reports[0]!]);
    expect((await queue.take(0))!.fragments).toEqual([report(t, 3), reports[0]]);
  });

  it("counts a postponed report as old, also behind a newer one, until it is stored", async () => {
    let nowMs = t;
    const { queue } = await open({ now: () => nowMs });
    await queue.offer([report(t, 1), report(t, 2)]);
    nowMs += minuteMs;
    const taken = (await queue.take(0))!;
    await queue.offer([report(t, 3)]);
    await queue.postpone(taken, [report(t, 1)]);
    expect(await queue.holdsOlderThan(minuteMs)).toBe(true);
    expect(await queue.holdsOlderThan(minuteMs + 1)).toBe(false);
    await queue.postpone((await queue.take(0))!, [report(t, 1)]);
    expect(await queue.holdsOlderThan(minuteMs)).toBe(true);
    await queue.finish((await queue.take(0))!);
    await queue.offer([report(t, 4)]);
    expect(await queue.holdsOlderThan(1)).toBe(false);
  });

  it("gives the reports of a broker that has died to another, and a late finish removes no others", async () => {
    const [first, second] = [(await open()).queue, (await open()).queue];
    await first.offer([report(t)]);
    const abandoned = (await first.take(0))!;
    expect(await second.take(0)).toBeUndefined();
    await server.redis.del("monitor:queue:lease");
    await second.finish((await second.take(0))!);
    await second.offer([report(t + 1)]);
    await first.finish(abandoned);
    expect((await second.take(0))!.fragments).toEqual([report(t + 1)]);
  });

  it("names and removes elements that are no reports", async () => {
    const { queue } = await open();
    await server.redis.rpush(queueKey, Buffer.of(0xff, 0xfe), "{}");
    const taken = (await queue.take(0))!;
    expect([taken.fragments.length, taken.damage.length]).toEqual([0, 2]);
    await queue.finish(taken);
    expect(await queue.stats()).toMatchObject({ items: 0, bytes: 0, ageMs: 0 });
  });

  it("refuses reports when it is full or is not drained", async () => {
    let nowMs = t;
    const { queue } = await open({ now: () => nowMs, queue: { partitionBytesMax: 100 } });
    await queue.offer([report(t)]);
    const many = Array.from({ length: 20 }, (_, i) => report(t + i));
    expect((await queue.offer(many))[0]).toMatchObject({ status: "retry", reason: "the queue is full" });
    nowMs += 16 * minuteMs;
    expect(await queue.offer([report(t)])).toMatchObject([
      { reason: expect.stringContaining("no broker drains") },
    ]);
  });
});
