import { blockStart, type Fragment, fragmentFromSamples, Kind } from "@mon/store";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import {
  type DeploymentKind,
  type RedisDeployment,
  startDeployment,
} from "../../../tools/harness/redis/deployment.ts";
import type { CleanResult } from "../src/cleaning.ts";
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
    expect(await store.clean()).toEqual(nothing);
  });

  test("a clock that is not the servers' removes nothing, and is told of (R11)", async () => {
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
    // The clock may also go wrong during a clean.
    aheadMs = 0;
    const cleaning = other.clean({ onProgress: () => (aheadMs = 8 * day) });
    await expect(cleaning).rejects.toThrow("nothing is cleaned until they agree within 30 s");
    expect(await keysOf(prefix)).toEqual(expect.arrayContaining(before));
    await other.servers!.refreshFacts();
    expect(Math.abs(other.servers!.clockSkewMs! + aheadMs)).toBeLessThan(1_000);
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
    const keys = (await keysOf(prefix)).filter((key) => /:(blob|records|manifest):/.test(key));
    expect(keys.length).toBeGreaterThan(2);
    for (const key of keys) expect([key, await command("PTTL", key)]).toEqual([key, -1]);
    expect(await store.clean()).toEqual(nothing);
  });

  test("a host that is gone is found no more", async () => {
    const prefix = `c${prefixes++}`;
    let keptMs = 7 * day;
    const kept = (): number => keptMs;
    const store = await open({ prefix, retentionMs: kept, hostRetentionMs: kept });
    await store.write([fragment("a", Date.now() - 2 * day)]);
    keptMs = day;
    expect(await store.clean()).toMatchObject({ hostsRemoved: 1 });
    expect(await store.hosts({ limit: 9 })).toEqual([]);
    expect(await store.clean()).toEqual(nothing);
  });

  test("a host that is silent is known for longer when that is asked for", async () => {
    const prefix = `c${prefixes++}`;
    let keptMs = 30 * day;
    const store = await open({ prefix, hostRetentionMs: () => keptMs });
    await store.write([fragment("a", Date.now() - 6 * day)]);
    await store.clean();
    keptMs = 90 * day;
    await store.clean();
    expect(await command("PTTL", `${prefix}:manifest:{m}`)).toBeGreaterThan(80 * day);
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
