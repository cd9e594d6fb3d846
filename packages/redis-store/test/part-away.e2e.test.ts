import { allTime } from "@mon/store/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { type RedisDeployment, startDeployment } from "../../../tools/harness/redis/deployment.ts";
import { until } from "../../../tools/harness/until.ts";
import { manifestTag } from "../src/engine/engine-keys.ts";
import type { RedisStore } from "../src/index.ts";
import { ServerError } from "../src/servers/server-error.ts";
import { slotOf } from "../src/servers/slot.ts";
import { whenAvailable } from "./support/engine-process.ts";
import { dayMs, openStore, report, store, valuesOf } from "./support/segment-store.ts";
import { admin, optionsOf } from "./support/servers.ts";

const nowMs = Date.now();
const unavailable = { code: "STORE_UNAVAILABLE" };

/** The last of its three servers has the manifest. */
async function startShards(): Promise<RedisDeployment> {
  const directives = { "cluster-require-full-coverage": "no", appendfsync: "always" };
  const deployment = await startDeployment("cluster", { clusterReplicas: 0, directives });
  onTestFinished(() => deployment.stop());
  return deployment;
}

function openOn(deployment: RedisDeployment): Promise<RedisStore> {
  return openStore({
    servers: optionsOf(deployment),
    options: { chunkCacheBytesMax: 0, retentionMs: 99 * dayMs },
    engine: { times: { followMs: 20, silentMs: 1_000 } },
  });
}

/** Waits until a store has stopped waiting for a failover. */
async function partialValuesOf(source: RedisStore): Promise<Record<string, unknown[]>> {
  return await whenAvailable(() => valuesOf(source));
}

/** Writes one segment for each day until all shards have some. @returns the values, and those on the manifest's shard */
async function fillShards(
  { servers }: RedisDeployment,
  writer: RedisStore,
): Promise<{ all: number[]; withManifest: number[] }> {
  const blobs = (): Promise<number[]> =>
    Promise.all(servers.map(async (one) => ((await admin(one, "KEYS", "monitor:blob:*")) as []).length));
  const [all, withManifest]: [number[], number[]] = [[], []];
  for (let before = await blobs(); before.includes(0); before = await blobs()) {
    const day = all.length;
    await store(writer, report("h", nowMs - (90 - day) * dayMs, { old: day }));
    await writer.pack(allTime.endMs);
    all.push(day);
    if ((await blobs())[2]! > before[2]!) withManifest.push(day);
  }
  return { all, withManifest };
}

test("with a part of a cluster away a store opens, takes all reports, and packs them", async () => {
  const deployment = await startShards();
  const [gone, ...left] = deployment.servers;
  const first = await openOn(deployment);
  await store(first, report("h", nowMs, { a: 0 }));
  await gone!.kill();
  const second = await openOn(deployment);
  expect(second.storeId).toBe(first.storeId);
  for (const [i, one] of [first, second].entries()) {
    await store(one, report("h", nowMs + 1 + i, { a: 1 + i }));
    await one.pack(allTime.endMs);
  }
  expect(await first.stats()).toMatchObject({ headBytes: 0 });
  expect(await valuesOf(first)).toEqual({ "h a": [0, 1, 2] });
  expect((await Promise.all(left.map((one) => admin(one, "KEYS", "monitor:blob:*")))).flat()).not.toEqual([]);
});

test("with the manifest's shard away, selections are partial, and writes are refused until it is back (P5, D2)", async () => {
  const deployment = await startShards();
  const gone = deployment.servers[2]!;
  const first = await openOn(deployment);
  const { all, withManifest } = await fillShards(deployment, first);
  await store(first, report("h", nowMs, { a: 0, b: 0 }));
  await first.deleteSamples({ selectors: [[{ label: "__name__", type: "=", value: "b" }]], range: allTime });
  await store(first, report("h", nowMs + 1, { a: 1 }));
  await gone.kill();
  const cause = expect.stringContaining(`:${gone.port}`);
  const second = await openOn(deployment);
  expect(second.storeId).toBe(first.storeId);
  const next = report("h", nowMs + 2, { a: 2 });
  for (const one of [first, second]) {
    expect(await one.write([next])).toMatchObject([{ status: "retry", reason: cause }]);
    expect(await one.stats()).toMatchObject({ unavailable: cause, damage: [] });
    await expect(one.hosts({ limit: 1 })).rejects.toMatchObject({ ...unavailable, message: cause });
  }
  expect(await first.askChanges()).toBeUndefined();
  const partial = await partialValuesOf(first);
  expect(partial).toMatchObject({
    "h old": all.filter((day) => !withManifest.includes(day)),
    "h a": expect.arrayContaining([1]),
    missing: [cause],
  });
  expect(partial).not.toHaveProperty("h b");
  await expect(valuesOf(second)).rejects.toMatchObject(unavailable);

  await gone.start();
  for (const one of [first, second]) {
    await until("a write", async () => (await one.write([next]))[0]!.status === "stored");
    expect(await valuesOf(one)).toEqual({ "h old": all, "h a": [0, 1, 2] });
    expect(await one.lossRecords()).toEqual([]);
  }
});

test("a process that alone cannot reach the manifest returns nothing that the others have deleted (P9)", async () => {
  const deployment = await startShards();
  const [cutOff, other] = [await openOn(deployment), await openOn(deployment)];
  await store(cutOff, report("h", nowMs, { a: 0 }));
  const facts = { fault: "cut", isRetryable: true, isInDoubt: false } as const;
  const error = new ServerError("STORE_UNAVAILABLE", "the link was cut", facts);
  const servers = cutOff.servers!;
  const [send, read] = [servers.send.bind(servers), servers.read.bind(servers)];
  const isCut = (batches: readonly { slot: number }[]): boolean => batches[0]!.slot === slotOf(manifestTag);
  vi.spyOn(servers, "send").mockImplementation(async (...args) =>
    isCut(args[0]) ? [{ error }] : send(...args),
  );
  vi.spyOn(servers, "read").mockImplementation(async (...args) =>
    isCut(args[0]) ? [{ error }] : read(...args),
  );
  await expect(valuesOf(cutOff)).rejects.toMatchObject(unavailable);
  expect(await partialValuesOf(cutOff)).toEqual({
    "h a": [0],
    missing: [expect.stringContaining("was cut")],
  });
  await other.deleteSamples({ selectors: [[]], range: allTime });
  await expect(valuesOf(cutOff)).rejects.toMatchObject(unavailable);
});

test("when the manifest's shard comes back empty, a running store keeps the other shards and its memory (R27)", async () => {
  const deployment = await startShards();
  const emptied = deployment.servers[2]!;
  const first = await openOn(deployment);
  const { all, withManifest } = await fillShards(deployment, first);
  await store(first, report("h", nowMs, { a: 0 }));
  await emptied.kill();
  await emptied.startEmpty();
  const next = report("h", nowMs + 1, { a: 1 });
  await until("a write", async () => (await first.write([next]))[0]!.status === "stored");
  await first.close();
  const second = await openOn(deployment);
  expect(await valuesOf(second)).toMatchObject({
    "h old": all.filter((day) => !withManifest.includes(day)),
    "h a": [0, 1],
    missing: expect.arrayContaining([expect.stringContaining("redis has lost stored data")]),
  });
  expect(await second.lossRecords()).not.toEqual([]);
});
