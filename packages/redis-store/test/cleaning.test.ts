import { blockStart, type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import {
  type DeploymentKind,
  type RedisDeployment,
  startDeployment,
} from "../../../tools/harness/redis/deployment.ts";
import type { CleanResult } from "../src/clean/cleaner.ts";
import { RedisStore, type RedisStoreOptions } from "../src/index.ts";
import { admin, optionsOf, textOf } from "./support/servers.ts";

const hour = 3_600_000;
const day = 24 * hour;
const nothing: CleanResult = {
  keys: expect.any(Number),
  keysTotal: expect.any(Number),
  keysRemoved: 0,
  expiriesSet: 0,
  blocksRemoved: 0,
  seriesRemoved: 0,
  hostsRemoved: 0,
  hostsFound: 0,
  blocksFound: 0,
};

let prefixes = 0;

function fragment(hostId: string, timestampMs: number, name = "load1"): Fragment {
  return fragmentFromSamples(hostId, timestampMs, [
    { name, labels: [], value: 1, kind: Kind.gauge, flags: 0 },
  ]);
}

describe.each(["standalone", "cluster"] as const)("cleaning, %s", (kind: DeploymentKind) => {
  let deployment: RedisDeployment;
  beforeAll(async () => {
    deployment = await startDeployment(kind);
  });
  afterAll(() => deployment.stop());

  const open = async (
    options: RedisStoreOptions & { prefix: string },
    now: () => number = Date.now,
  ): Promise<RedisStore> => {
    const store = new RedisStore({ servers: optionsOf(deployment), now, options });
    await store.open();
    onTestFinished(() => store.close());
    return store;
  };
  /** Runs a command on the primary that owns the key's slot. */
  const command = async (...parts: string[]): Promise<unknown> => {
    for (const server of deployment.servers.slice(0, kind === "cluster" ? 3 : 1)) {
      try {
        return await admin(server, ...parts);
      } catch (error) {
        if (!String(error).includes("MOVED")) throw error;
      }
    }
    throw new Error("expected a primary that has the slot");
  };
  const keysOf = async (prefix: string): Promise<string[]> => {
    const keys: string[] = [];
    for (const server of deployment.servers.slice(0, kind === "cluster" ? 3 : 1))
      keys.push(...((await admin(server, "KEYS", `${prefix}:*`)) as Uint8Array[]).map(textOf));
    return keys;
  };

  test("a store that expiry keeps clean is left as it is", async () => {
    const store = await open({ prefix: `c${prefixes++}` });
    const nowMs = Date.now();
    await store.write([fragment("a", nowMs), fragment("b", nowMs - 3 * day), fragment("c", nowMs - 6 * day)]);
    await store.pack(nowMs - hour);
    const result = await store.clean();
    expect(result).toEqual(nothing);
    expect(result.keys).toBeGreaterThanOrEqual(15);
  });

  test("data past retention goes, with its place in the index, also when retention is shortened meanwhile", async () => {
    const prefix = `c${prefixes++}`;
    let keptMs = 30 * day;
    const store = await open({ prefix, retentionMs: (hostId) => (hostId === "long" ? 60 * day : keptMs) });
    const nowMs = Date.now();
    const old = nowMs - 10 * day;
    await store.write(
      // Enough reports for a segment, all in one block whatever the host's offset.
      ["a", "b", "long"].flatMap((hostId) => [
        ...Array.from({ length: 30 }, (_, i) => fragment(hostId, blockStart(hostId, old) + i * 10_000)),
        fragment(hostId, nowMs),
      ]),
    );
    await store.pack(nowMs - hour);
    await store.write([fragment("a", blockStart("a", old) + 1)]);
    expect(await store.clean()).toEqual(nothing);

    keptMs = 7 * day;
    // Five keys go: the two segment keys of a and of b, and a's late fragment. The remaining keys get new expiries.
    const removed = { ...nothing, keysRemoved: 5, blocksRemoved: 2, expiriesSet: 2 };
    expect(await store.clean({ isDry: true })).toEqual(removed);
    expect(await store.clean()).toEqual(removed);
    expect(await store.clean()).toEqual(nothing);
    const timesOf = async (hostId: string): Promise<number> => {
      const blocks: number[] = [];
      for await (const partition of store.partitions())
        if (partition.hostId === hostId) blocks.push(partition.blockStartMs);
      return blocks.length;
    };
    expect([await timesOf("a"), await timesOf("b"), await timesOf("long")]).toEqual([1, 1, 2]);
    expect((await keysOf(prefix)).filter((key) => /(chunks|columns):/.test(key))).toHaveLength(2);
  });

  test("what is known of a silent host is kept as long as its data when retention is raised", async () => {
    const prefix = `c${prefixes++}`;
    let keptMs = 7 * day;
    const store = await open({ prefix, retentionMs: () => keptMs, hostRetentionMs: () => keptMs });
    await store.write([fragment("a", Date.now() - 2 * day)]);
    keptMs = 90 * day;
    // The expiries of the bucket and of the host are corrected.
    expect(await store.clean()).toEqual({ ...nothing, expiriesSet: 2 });
    for (const name of ["hosts", "series", "index:metrics", "unpacked"])
      expect(await command("PTTL", `${prefix}:${name}:{a}`)).toBeGreaterThan(87 * day);
    expect(await store.clean()).toEqual(nothing);
    await expect(open({ prefix, hostRetentionMs: Number.POSITIVE_INFINITY })).resolves.toBeDefined();
  });

  test("keys without expiry get one, and columns without chunks go", async () => {
    const prefix = `c${prefixes++}`;
    const store = await open({ prefix });
    const nowMs = Date.now();
    await store.write([fragment("a", nowMs - 2 * day), fragment("a", nowMs)]);
    await store.pack(nowMs - hour);
    const keys = (await keysOf(prefix)).filter((key) => /(chunks|metrics|series):/.test(key));
    expect(keys).toHaveLength(4);
    for (const key of keys) await command("PERSIST", key);
    await command("HSET", `${prefix}:columns:{a}:${Math.floor(nowMs / day) * day - 4 * day}`, "f", "v");
    expect(await store.clean()).toEqual({ ...nothing, expiriesSet: 4, keysRemoved: 1 });
    for (const key of keys) expect(await command("PTTL", key)).toBeGreaterThan(0);
    expect(await store.clean()).toEqual(nothing);
  });

  test("hosts whose data and metadata have expired leave the registry; their series go before, at the host's age", async () => {
    const prefix = `c${prefixes++}`;
    const nowMs = Date.now();
    const before = await open({ prefix, retentionMs: 40 * day });
    await before.write([fragment("a", nowMs - 35 * day), fragment("b", nowMs - 35 * day, "old")]);
    await before.write([fragment("b", nowMs - 15 * day, "new"), fragment("c", nowMs)]);
    const store = await open({ prefix });
    // Delete what would have expired by now: all keys of c, and the data of the others.
    for (const name of await keysOf(prefix))
      if (name.includes("{c}") || name.includes(":metrics:{")) await command("UNLINK", name);
    expect(await store.clean()).toEqual({ ...nothing, seriesRemoved: 2, hostsRemoved: 2 });
    expect((await store.hosts({ limit: 9 })).map(({ hostId, series }) => [hostId, series])).toEqual([
      ["b", 1],
    ]);
  });

  test("a clock that is not the servers' removes nothing, from the index neither, and is told of (R11)", async () => {
    const prefix = `c${prefixes++}`;
    const store = await open({ prefix });
    const nowMs = Date.now();
    await store.write([fragment("a", nowMs), fragment("a", nowMs - 3 * day)]);
    expect(store.servers?.clockSkewMs).toBe(0);
    const before = await keysOf(prefix);
    let aheadMs = 8 * day;
    const other = await open({ prefix }, () => Date.now() + aheadMs);
    expect(Math.abs(other.servers!.clockSkewMs! + aheadMs)).toBeLessThan(1_000);
    expect((await other.stats()).warnings).toContainEqual(expect.stringContaining("a clock 691200 s behind"));
    await other.write([fragment("a", nowMs + 1)]);
    await expect(other.clean()).rejects.toMatchObject({
      code: "STORE_UNAVAILABLE",
      message: expect.stringContaining("has a clock 691200 s behind this one: nothing is cleaned"),
    });
    expect(await keysOf(prefix)).toEqual(expect.arrayContaining(before));
    expect(await command("ZCARD", `${prefix}:index:metrics:{a}`)).toBe(2);
    // The clock may also go wrong during a clean.
    aheadMs = 0;
    const cleaning = other.clean({ onProgress: () => (aheadMs = 8 * day) });
    await expect(cleaning).rejects.toThrow("nothing is cleaned until they agree within 30 s");
    expect(await keysOf(prefix)).toEqual(expect.arrayContaining(before));
    await other.servers!.refreshFacts();
    expect(Math.abs(other.servers!.clockSkewMs! + aheadMs)).toBeLessThan(1_000);
  });

  test("hosts that the registry has lost are found again", async () => {
    const prefix = `c${prefixes++}`;
    const store = await open({ prefix });
    await store.write([fragment("a", Date.now()), fragment("b", Date.now())]);
    // Close the store, because its lost-keys check would repair the damage first.
    await store.close();
    for (const name of await keysOf(prefix))
      if (/hosts:(index|log)/.test(name)) await command("UNLINK", name);
    // This store has seen neither host.
    const other = await open({ prefix });
    expect(await other.hosts({ limit: 9 })).toEqual([]);
    expect(await other.clean()).toEqual({ ...nothing, hostsFound: 2 });
    expect((await other.hosts({ limit: 9 })).map(({ hostId }) => hostId)).toEqual(["a", "b"]);
  });

  test("what is to be kept for ever does not expire any more", async () => {
    const prefix = `c${prefixes++}`;
    let keptMs = 7 * day;
    const store = await open({ prefix, retentionMs: () => keptMs });
    const nowMs = Date.now();
    await store.write([fragment("a", nowMs), fragment("a", nowMs - 2 * day)]);
    await store.write(Array.from({ length: 60 }, (_, i) => fragment("a", blockStart("a", nowMs - day) + i)));
    await store.pack(nowMs - hour);
    keptMs = Number.POSITIVE_INFINITY;
    await store.clean();
    for (const key of await keysOf(prefix))
      if (key.includes("{a}")) expect([key, await command("PTTL", key)]).toEqual([key, -1]);
    expect(await store.clean()).toEqual(nothing);
  });

  test("a host that is gone is found no more, though its buckets were short", async () => {
    const prefix = `c${prefixes++}`;
    let keptMs = 7 * day;
    const kept = (): number => keptMs;
    const store = await open({ prefix, bucketMs: 60_000, retentionMs: kept, hostRetentionMs: kept });
    // The report is late in its block, so that the block's first bucket is empty.
    await store.write([fragment("a", blockStart("a", Date.now() - 2 * day) + 90_000)]);
    keptMs = day;
    expect(await store.clean()).toMatchObject({ keysRemoved: 1, blocksRemoved: 1, hostsRemoved: 1 });
    expect((await keysOf(prefix)).filter((key) => key.includes("{a}"))).toEqual([]);
    expect(await store.clean()).toEqual(nothing);
  });

  test("series are forgotten whose block expired before anybody packed it", async () => {
    const prefix = `c${prefixes++}`;
    const pastMs = Date.now() - 20 * day;
    const before = await open({ prefix, retentionMs: 10 * day }, () => pastMs);
    await before.write([fragment("a", pastMs, "old")]);
    const store = await open({ prefix, retentionMs: 10 * day, hostRetentionMs: 15 * day });
    await store.write([fragment("a", Date.now(), "new")]);
    await store.clean();
    const names: string[] = [];
    for await (const { series } of store.series({})) names.push(...series.map(({ name }) => name));
    expect(names).toEqual(["new"]);
  });

  test("a host that is silent is known for longer when that is asked for", async () => {
    const prefix = `c${prefixes++}`;
    let keptMs = 30 * day;
    const store = await open({ prefix, hostRetentionMs: () => keptMs });
    await store.write([fragment("a", Date.now() - 6 * day)]);
    await store.clean();
    keptMs = 90 * day;
    await store.clean();
    expect(await command("PTTL", `${prefix}:hosts:{a}`)).toBeGreaterThan(80 * day);
  });

  test("others' keys, and stores of other prefixes, are left alone; one cleaning at a time, that can be ended", async () => {
    const prefix = `c${prefixes++}`;
    const store = await open({ prefix });
    const other = await open({ prefix: `${prefix}?` });
    await other.write([fragment("a", Date.now() - day)]);
    await command("SET", `${prefix}:metrics:{a}:note`, "x");
    await command("SET", `${prefix}x:metrics:{a}:1`, "x");
    const first = store.clean();
    await expect(store.clean()).rejects.toMatchObject({ code: "STORE_UNAVAILABLE" });
    expect(await first).toEqual({ ...nothing, keys: 0 });
    expect(await other.clean()).toMatchObject({ keysRemoved: 0, hostsFound: 0 });
    await expect(store.clean({ signal: AbortSignal.abort() })).rejects.toThrow("aborted");
    expect(await store.clean({ purgesMemory: true })).toEqual({ ...nothing, keys: 0 });
  });
});
